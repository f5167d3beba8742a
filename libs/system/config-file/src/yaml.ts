// One YAML or JSON document, as editors and templates write it. The parser's own messages quote the source, so they are
// never passed on.
import { isScalar, parseAllDocuments, visit, type Document, type ErrorCode, type YAMLError } from "yaml";
import { decodeText } from "@triarch/base";
import type { WithPlatform } from "@triarch/platform";
import { ConfigFileError } from "./errors.ts";
import { readUserFile, requireSize } from "./user-file.ts";
import { findRepeatedKey, lineAt, misreadValue, pastingProblem, restoreMarkedWords } from "./yaml-mistakes.ts";

export interface YamlOptions {
  /** Numbers and booleans become the text that was typed, so that `0600` and `1.10` keep their digits. So does `!word`. */
  readonly scalarsAsTyped?: boolean;
  /** By default a null field is an absent one, as elsewhere in Kubernetes. */
  readonly keepNulls?: boolean;
  /** The last of several equal keys wins, as in kubectl. */
  readonly allowDuplicateKeys?: boolean;
}

const remedies: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: "indent with spaces instead of tabs",
  BAD_INDENT: "check the indentation and the brackets",
  MISSING_CHAR: "a quote, bracket, comma, colon or space is missing",
  BAD_DQ_ESCAPE: "use single quotes around a value with backslashes",
};
const generalRemedy =
  "write `key: value` on each line, check the indentation, and quote values with special characters";

/** Like `parseYaml`. @throws ConfigFileError "unreadable" | "tooLarge" | "syntax" */
export async function readYamlFile(
  file: string,
  { platform, ...options }: WithPlatform & YamlOptions,
): Promise<unknown> {
  return parseYaml(await readUserFile(file, { platform }), file, options);
}

/**
 * Accepts UTF-8 and UTF-16, a byte order mark, CRLF, merge keys, and empty documents around the one that has content.
 *
 * @param file its name in messages
 * @returns undefined if the file has no content
 * @throws ConfigFileError "tooLarge" | "syntax"
 */
export function parseYaml(content: string | Uint8Array, file: string, options: YamlOptions = {}): unknown {
  const invalid = (problem: string) => new ConfigFileError(file, { code: "syntax", problems: [problem] });
  requireSize(file, content.length);
  const text = textOf(content);
  if (text === undefined) throw invalid("is not valid UTF-8 or UTF-16; save it as UTF-8");
  const documents = parseAllDocuments(text, { merge: true, uniqueKeys: false, logLevel: "silent" });
  const [error] = documents.flatMap(({ errors }) => errors);
  if (error !== undefined) throw invalid(pastingProblem(text) ?? describe(error));
  if (options.scalarsAsTyped === true) documents.forEach(restoreMarkedWords);
  const [document, ...others] = documents.filter((candidate) => !isEmpty(candidate));
  if (others.length > 0) throw invalid(`has ${others.length + 1} YAML documents; remove the \`---\` between them`);
  if (document === undefined) return undefined;
  const problem = misreadValue(document, text);
  if (problem !== undefined) throw invalid(problem);
  const repeated = options.allowDuplicateKeys === true ? undefined : findRepeatedKey(document);
  if (repeated !== undefined) {
    const position = `line ${lineAt(text, repeated)}, column ${repeated - text.lastIndexOf("\n", repeated)}`;
    throw invalid(`not valid YAML at ${position}: the key is repeated; keep one`);
  }
  const offset = options.keepNulls === true ? undefined : findBareKey(document);
  if (offset !== undefined) {
    const line = lineAt(text, offset);
    throw invalid(`a key at line ${line} has no value; write \`key: value\`, with a space after the colon`);
  }
  if (options.scalarsAsTyped === true) restoreSource(document);
  try {
    return document.toJS(options.keepNulls === true ? {} : { reviver: dropNullField });
  } catch {
    throw invalid("not valid YAML: an alias or a merge key cannot be resolved; quote values that begin with *");
  }
}

function textOf(content: string | Uint8Array): string | undefined {
  try {
    return decodeText(typeof content === "string" ? Buffer.from(content) : content);
  } catch {
    return undefined;
  }
}

function describe({ code, linePos }: YAMLError): string {
  const position = linePos === undefined ? "" : ` at line ${linePos[0].line}, column ${linePos[0].col}`;
  return `not valid YAML${position}: ${remedies[code] ?? generalRemedy}`;
}

function isEmpty({ contents }: Document): boolean {
  return contents === null || (isScalar(contents) && contents.value === null);
}

/** `{ limit:200 }` is one key with a null value, which must not be dropped silently. @returns its offset */
function findBareKey(document: Document): number | undefined {
  let offset: number | undefined;
  visit(document, {
    Pair(_key, { key, value }) {
      if (value === null && isScalar(key)) offset ??= key.range?.[0];
    },
  });
  return offset;
}

function restoreSource(document: Document): void {
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === "number" || typeof node.value === "boolean") node.value = node.source;
    },
  });
}

/** An element of a list keeps its place. */
function dropNullField(this: unknown, _key: unknown, value: unknown): unknown {
  return value === null && !Array.isArray(this) ? undefined : value;
}
