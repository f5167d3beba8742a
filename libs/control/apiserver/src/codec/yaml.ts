// Parses YAML 1.1 as Kubernetes does: `y` and `on` are booleans, but `12:30` and `2026-01-02` are strings. Only the
// first document is read, and alias expansion is bounded. For a duplicate key the last value wins, and only strict
// validation reports it.
import {
  documentSize,
  documentValuesMax,
  type JsonValue,
  StatusError,
  tooManyValues,
  workLimit,
} from "@triarch/apimachinery";
import { Composer, type CST, LineCounter, type ParsedNode, Parser, type ScalarTag, type Tags } from "yaml";
import { goNumber } from "./go-number.ts";
import { lexLoosely, stopAtFirstError } from "./yaml-lexer.ts";
import { YamlConverter, yamlDepthMax } from "./yaml-values.ts";

export interface YamlText {
  readonly value: JsonValue;
  /** The duplicate keys, in the wording of Go's parser; undefined if there are none. */
  readonly duplicates: string | undefined;
}

/** Tokens of any type, including white space and comments. An entry of a block map has eight. */
const tokensMax = 10 * documentValuesMax;

const known = "tag:yaml.org,2002:";
const numberTag = (name: string): ScalarTag => ({
  tag: known + name,
  default: true,
  test: /^[-+.\d]/,
  resolve: (text) => goNumber(text) ?? text,
});
const binaryTag: ScalarTag = {
  tag: `${known}binary`,
  resolve: (text) => Buffer.from(text, "base64").toString(),
};
const ownTags: ReadonlySet<string> = new Set(
  ["int", "float", "timestamp", "binary", "omap", "pairs", "set"].map((name) => known + name),
);

/** Parses numbers by Go's rules, and leaves timestamps as strings. */
function goTags(tags: Tags): Tags {
  const others = tags.filter((tag) => typeof tag === "string" || !ownTags.has(tag.tag));
  return [...others, numberTag("int"), numberTag("float"), binaryTag];
}

/** Invalid YAML. `message` is one line. */
export class YamlError extends Error {
  override readonly name = "YamlError";
}

/** The first line of the duplicate keys message. One line per key follows. */
export const yamlErrorsHead = "yaml: unmarshal errors:";

/** @throws YamlError; StatusError 413 past `documentValuesMax` */
export function readYaml(source: string): YamlText {
  try {
    const text = source.replace(/\r\n?/g, "\n");
    const lineCounter = new LineCounter();
    const converter = new YamlConverter(text);
    const value = converter.convert(firstDocument(text, lineCounter));
    const { values, depth } = documentSize(value);
    if (values > workLimit(documentValuesMax)) throw tooManyValues("the body");
    if (depth > yamlDepthMax) throw new Error("exceeded max depth");
    const lines = converter.repeatedKeys.map(
      ({ key, offset }) => `  line ${lineCounter.linePos(offset).line}: key ${JSON.stringify(key)} already set in map`,
    );
    return { value, duplicates: lines.length === 0 ? undefined : [yamlErrorsHead, ...lines].join("\n") };
  } catch (error) {
    if (error instanceof StatusError) throw error;
    throw new YamlError(failureText(error as Error), { cause: error });
  }
}

function firstDocument(text: string, lineCounter: LineCounter): ParsedNode | null {
  // The composer's own check for repeated keys takes quadratic time.
  const composer = new Composer({ version: "1.1", uniqueKeys: false, customTags: goTags });
  const errorAt = (offset: number, message: string): Error => {
    const { line, col } = lineCounter.linePos(offset);
    return new Error(`${message} at line ${line}, column ${col}`);
  };
  stopAtFirstError(composer, errorAt);
  const [document] = composer.compose(untilFirstDocumentEnds(syntaxTokens(text, lineCounter)), true, text.length);
  const error = document?.errors[0];
  if (error !== undefined) throw errorAt(error.pos[0], error.message);
  return document?.contents ?? null;
}

/** Also ends after the first token that is an error. */
function* untilFirstDocumentEnds(tokens: Iterable<CST.Token>): Generator<CST.Token> {
  let hasDocument = false;
  for (const token of tokens) {
    if (hasDocument && (token.type === "document" || token.type === "directive")) return;
    yield token;
    if (token.type === "error" || token.type === "doc-end") return;
    hasDocument ||= token.type === "document";
  }
}

/** Checks the limits while the syntax tree grows, because the tree takes several hundred bytes for each value. */
function* syntaxTokens(text: string, lineCounter: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lineCounter.addNewLine);
  lineCounter.addNewLine(0);
  let [tokens, items, entries] = [0, 0, 0];
  for (const lexeme of lexLoosely(text)) {
    tokens += 1;
    if (lexeme === "," || lexeme === "-" || lexeme === "[") items += 1;
    else if (lexeme === ":" || lexeme === "?") entries += 1;
    if (tokens > workLimit(tokensMax) || Math.max(items, entries) > workLimit(documentValuesMax))
      throw tooManyValues("the body");
    // Besides the open collections, the stack holds the document and the current scalar.
    if (parser.stack.length > yamlDepthMax + 2) throw new Error("exceeded max depth");
    yield* parser.next(lexeme);
  }
  yield* parser.end();
}

/** Returns the first line of the parser's message. Excessive nesting shows up as a stack overflow. */
function failureText(error: Error): string {
  if (error.message.startsWith("Maximum call stack size exceeded")) return "exceeded max depth";
  return error.message.split("\n")[0] ?? "";
}
