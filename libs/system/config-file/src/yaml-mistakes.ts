// What typing and pasting leave in a YAML file, and the parser either accepts or reports as something else. No problem
// quotes the file. Pure.
import { isScalar, visit, type Document, type Scalar } from "yaml";

const standardTag = /^tag:yaml\.org,2002:(str|int|float|bool|null|map|seq|binary|timestamp|merge)$/;
/** The spaces that web pages and word processors put in. */
const otherSpace = "[\\u00a0\\u2007\\u202f]";
const spaceInSyntax = new RegExp(`(^-?|:)${otherSpace}|${otherSpace}$`);

/** The likely cause of a syntax error, if the text was pasted. */
export function pastingProblem(text: string): string | undefined {
  const fence = text.search(/^(```|~~~)/m);
  if (fence !== -1) return `line ${lineAt(text, fence)} is a Markdown fence; remove the lines with the backticks`;
  const space = text.search(new RegExp(`^[^#"'\\n]*${otherSpace}`, "m"));
  return space === -1 ? undefined : spaceProblem(text, space);
}

/** The library's own check compares each key with every other. @returns the offset of the first repetition */
export function findRepeatedKey(document: Document): number | undefined {
  let offset: number | undefined;
  visit(document, {
    Map(_key, { items }) {
      const seen = new Set<string>();
      for (const { key } of items) {
        // A merge key is a symbol, and may be repeated.
        if (!isScalar(key) || typeof key.value === "symbol") continue;
        if (seen.has(String(key.value))) offset ??= key.range?.[0];
        seen.add(String(key.value));
      }
    },
  });
  return offset;
}

/** `!Secret1` is a tag and `&Secret1` an anchor, each of an empty value. This makes them the value. */
export function restoreMarkedWords(document: Document): void {
  const aliases = new Set<string>();
  visit(document, { Alias: (_key, { source }) => void aliases.add(source) });
  visit(document, {
    Scalar(_key, node) {
      const { tag, anchor } = node;
      if (!isBlank(node) || (tag === undefined) === (anchor === undefined)) return;
      if (tag?.startsWith("!") === true) node.value = tag;
      else if (anchor !== undefined && !aliases.has(anchor)) node.value = `&${anchor}`;
      else return;
      delete node.tag;
    },
  });
}

/** The first place where the document has another value than was probably typed. */
export function misreadValue(document: Document, text: string): string | undefined {
  let problem: string | undefined;
  visit(document, {
    Node(_key, node) {
      const offset = node.range?.[0] ?? 0;
      if (node.tag !== undefined && !standardTag.test(node.tag))
        problem = `a value at line ${lineAt(text, offset)} begins with !, which YAML takes for a tag; put it in quotes`;
      else if (isScalar(node) && node.type === "PLAIN" && spaceInSyntax.test(node.source ?? ""))
        problem = pastingProblem(text) ?? spaceProblem(text, offset);
      return problem === undefined ? undefined : visit.BREAK;
    },
  });
  return problem;
}

export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split("\n").length;
}

function isBlank({ type, source }: Scalar): boolean {
  return type === "PLAIN" && source === "";
}

function spaceProblem(text: string, offset: number): string {
  return `line ${lineAt(text, offset)} has a non-breaking space, as text from a web page often does; type ordinary spaces`;
}
