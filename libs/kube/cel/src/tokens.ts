// The words of a CEL expression (the Common Expression Language): cel-spec, langdef.md, "Syntax".
import type { CelProblem } from "./problems.ts";

export type TokenKind = "int" | "uint" | "double" | "string" | "bytes" | "quoted" | "word" | "sign" | "end";

export interface Token {
  readonly kind: TokenKind;
  /** As it stands in the expression; `<EOF>` at the end. */
  readonly text: string;
  readonly at: number;
}

const escapes = String.raw`\\(?:[abfnrtv"'\\?${"`"}]|[0-3][0-7]{2}|[xX][0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8})`;
const texts = [
  `"""(?:${escapes}|[^\\\\])*?"""`,
  `'''(?:${escapes}|[^\\\\])*?'''`,
  `"(?:${escapes}|[^\\\\"\\n\\r])*"`,
  `'(?:${escapes}|[^\\\\'\\n\\r])*'`,
  String.raw`[rR](?:"""[^]*?"""|'''[^]*?'''|"[^"\n\r]*"|'[^'\n\r]*')`,
].join("|");
const patterns = [
  `(?<bytes>[bB](?:${texts}))`,
  `(?<string>${texts})`,
  String.raw`(?<double>\d+\.\d+(?:[eE][+-]?\d+)?|\d+[eE][+-]?\d+|\.\d+(?:[eE][+-]?\d+)?)`,
  String.raw`(?<uint>(?:0x[0-9a-fA-F]+|\d+)[uU])`,
  String.raw`(?<int>0x[0-9a-fA-F]+|\d+)`,
  "(?<quoted>`[A-Za-z0-9_.\\-/ ]+`)",
  "(?<word>[A-Za-z_][A-Za-z0-9_]*)",
  String.raw`(?<sign><=|>=|==|!=|&&|\|\||[<>!?:.,+\-*/%()[\]{}])`,
];
const tokenPattern = new RegExp(patterns.join("|"), "y");
const space = /(?:[\t \r\n\f]|\/\/[^\n]*)*/y;
/** A text that does not end, up to where that is clear; the first half of a sign; or one character. */
const strange = /[bB]?(?:"(?:\\[^]|[^"\\\n\r])*|'(?:\\[^]|[^'\\\n\r])*)[\n\r]?|[=&|][^]?|[^]/uy;

/** Cost: O(length). What is no token is a problem and left out. The last token is the end. */
export function tokensOf(expression: string, problems: CelProblem[]): readonly Token[] {
  const tokens: Token[] = [];
  let at = 0;
  for (;;) {
    space.lastIndex = at;
    space.exec(expression);
    at = space.lastIndex;
    if (at >= expression.length) break;
    tokenPattern.lastIndex = at;
    const match = tokenPattern.exec(expression);
    if (match === null) {
      strange.lastIndex = at;
      const text = strange.exec(expression)?.[0] ?? expression.charAt(at);
      problems.push({ at, text: `Syntax error: token recognition error at: '${text}'` });
      at += text.length;
      continue;
    }
    const kind = Object.entries(match.groups ?? {}).find(([, text]) => text !== undefined)?.[0] as TokenKind;
    tokens.push({ kind, text: match[0], at });
    at = tokenPattern.lastIndex;
  }
  tokens.push({ kind: "end", text: "<EOF>", at: expression === "" ? -1 : expression.length });
  return tokens;
}
