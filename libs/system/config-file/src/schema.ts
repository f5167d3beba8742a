// Validation with zod. It is a separate entry point, so that only a process that validates a file loads zod.
import { safeParse, toDotPath, type $ZodIssue, type $ZodRawIssue, type $ZodType, type output } from "zod/v4/core";
import { ConfigFileError, fieldName } from "./errors.ts";

const problemsMax = 20;
const typeNames: Readonly<Record<string, string>> = {
  object: "a map",
  record: "a map",
  array: "a list",
  string: "a string; put numbers and booleans in quotes",
  number: "a number",
  int: "a whole number",
  boolean: "true or false",
};

/**
 * @param file its name in messages
 * @throws ConfigFileError "invalid", with a problem for each offending field
 */
export function validate<Schema extends $ZodType>(schema: Schema, value: unknown, file: string): output<Schema> {
  const result = safeParse(schema, value, { error: remedyOf });
  if (result.success) return result.data;
  const problems = result.error.issues.flatMap(problemsOf).slice(0, problemsMax);
  throw new ConfigFileError(file, { code: "invalid", problems });
}

/** A message in the schema takes precedence. Undefined leaves the message to zod. */
function remedyOf(issue: $ZodRawIssue): string | undefined {
  if (issue.code === "invalid_value") {
    const values = issue.values.map(String);
    return `must be ${values.length > 1 ? "one of " : ""}${values.join(", ")}`;
  }
  if (issue.code === "invalid_type") {
    return issue.input === undefined ? "is missing; add it" : `must be ${typeNames[issue.expected] ?? issue.expected}`;
  }
  if (issue.code !== "unrecognized_keys") return undefined;
  const definition = issue.inst?._zod.def;
  const shape = definition !== undefined && "shape" in definition ? (definition.shape as object) : {};
  const known = Object.keys(shape);
  return `unknown field; ${known.length > 0 ? `use ${known.join(", ")}` : "remove it"}`;
}

function problemsOf(issue: $ZodIssue): string[] {
  const paths =
    issue.code === "unrecognized_keys" ? issue.keys.map((key) => [...issue.path, fieldName(key)]) : [issue.path];
  return paths.map((path) => `${toDotPath(path) || "top level"}: ${issue.message}`);
}
