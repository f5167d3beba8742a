// The tokenizer for CEL, the Common Expression Language. Source: cel-spec, langdef.md, "Syntax".
import { type CelProblem, problemsMax } from "./problems.ts";

export type TokenKind = "int" | "uint" | "double" | "string" | "bytes" | "quoted" | "word" | "sign" | "end";

export interface Token {
  readonly kind: TokenKind;
  /** The source text, or `<EOF>` for the end token. */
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
/** In the order of `patterns`, each of which is one capturing group. */
const kinds: readonly TokenKind[] = ["bytes", "string", "double", "uint", "int", "quoted", "word", "sign"];
const patterns = [
  `([bB](?:${texts}))`,
  `(${texts})`,
  String.raw`(\d+\.\d+(?:[eE][+-]?\d+)?|\d+[eE][+-]?\d+|\.\d+(?:[eE][+-]?\d+)?)`,
  String.raw`((?:0x[0-9a-fA-F]+|\d+)[uU])`,
  String.raw`(0x[0-9a-fA-F]+|\d+)`,
  "(`[A-Za-z0-9_.\\-/ ]+`)",
  "([A-Za-z_][A-Za-z0-9_]*)",
  String.raw`(<=|>=|==|!=|&&|\|\||[<>!?:.,+\-*/%()[\]{}])`,
];
const tokenPattern = new RegExp(patterns.join("|"), "y");
const space = /(?:[\t \r\n\f]|\/\/[^\n]*)*/y;
/** Matches invalid input: an unterminated string, the first half of an operator, or any one character. */
const invalidInput = /[bB]?(?:"(?:\\[^]|[^"\\\n\r])*|'(?:\\[^]|[^'\\\n\r])*)[\n\r]?|[=&|][^]?|[^]/uy;

/**
 * Splits an expression into tokens, ending with an end token. Invalid input is reported and skipped. Each
 * such place may cost a scan to the end, so the rest is dropped after `problemsMax` of them. Cost: O(length)
 */
export function tokensOf(expression: string, problems: CelProblem[]): readonly Token[] {
  const tokens: Token[] = [];
  let at = 0;
  for (;;) {
    space.lastIndex = at;
    space.test(expression);
    at = space.lastIndex;
    if (at >= expression.length || problems.length > problemsMax) break;
    tokenPattern.lastIndex = at;
    const match = tokenPattern.exec(expression);
    if (match === null) {
      invalidInput.lastIndex = at;
      const text = invalidInput.exec(expression)?.[0] ?? expression.charAt(at);
      problems.push({ at, text: `Syntax error: token recognition error at: '${text}'` });
      at += text.length;
      continue;
    }
    const kind = kinds[match.indexOf(match[0], 1) - 1] as TokenKind;
    tokens.push({ kind, text: match[0], at });
    at = tokenPattern.lastIndex;
  }
  tokens.push({ kind: "end", text: "<EOF>", at: expression === "" ? -1 : expression.length });
  return tokens;
}
