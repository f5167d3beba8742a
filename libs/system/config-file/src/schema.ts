// Validation with a zod schema. Every process loads this package, so it imports only zod's types.
import type { $ZodIssue, $ZodRawIssue, $ZodType, output, ParseContext } from "zod/v4/core";
import { ConfigFileError, fieldName } from "./errors.ts";

/** What the schemas of `zod` and `zod/mini` have in common. */
interface Parser {
  safeParse(
    value: unknown,
    context?: ParseContext<$ZodIssue>,
  ): { readonly data?: unknown; readonly error?: { readonly issues: readonly $ZodIssue[] } | undefined };
}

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
export function validate<Schema extends $ZodType & Parser>(
  schema: Schema,
  value: unknown,
  file: string,
): output<Schema> {
  const result = schema.safeParse(value, { error: remedyOf });
  if (result.error === undefined) return result.data as output<Schema>;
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
  return paths.map((path) => `${dottedPath(path) || "top level"}: ${issue.message}`);
}

function dottedPath(path: readonly PropertyKey[]): string {
  const steps = path.map((step) =>
    typeof step === "string" && /^\w+$/.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`,
  );
  return steps.join("").replace(/^\./, "");
}
