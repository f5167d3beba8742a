// Checks the syntax of a JSONPath expression as kubectl reads it between braces. Subscripts are not looked into.

const word = String.raw`[^\s.,[\]$@{}]`;
const number = /^[+\-\d][\d.]*/;
const token = new RegExp(
  String.raw`^(?:[ @$]|\[[^\]\n]*\]|"(?:\\"|[^"\n])*"|'(?:\\'|[^'\n])*'|\.(?:\\.|${word})*|[\p{L}_]${word}*)`,
  "u",
);
const unfinished: Readonly<Record<string, string>> = {
  "[": "unterminated array",
  '"': "unterminated quoted string",
  "'": "unterminated quoted string",
  "\n": "unclosed action",
  "\r": "unclosed action",
};

/** Returns Kubernetes' message for the first error. */
export function jsonPathProblem(path: string): string | undefined {
  for (let rest = path; rest !== "" && !rest.startsWith("}");) {
    const digits = number.exec(rest)?.[0];
    if (digits !== undefined && Number.isNaN(Number(digits))) return `cannot parse number ${digits}`;
    const found = digits ?? token.exec(rest)?.[0];
    if (found === undefined) {
      const [character = ""] = rest;
      const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
      return unfinished[character] ?? `unrecognized character in action: U+${code} '${character}'`;
    }
    rest = rest.slice(found.length);
  }
  return undefined;
}
