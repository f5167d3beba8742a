// JSON with exact 64-bit integers. An integer is a `number` while it is safe (up to 2^53 - 1) and a `bigint` from there to
// the bounds of int64. Anything larger is a float, as in Go. Documents without a large integer take the native path.
import type { JsonValue } from "./json.ts";

/** Every integer with fewer digits is safe. */
const largeDigitsMin = 16;
const largeLiteral = /^-?\d{16,19}$/;

/** `JSON.rawJSON` is missing from TypeScript's ES2024 library. */
const { rawJSON } = JSON as JSON & { readonly rawJSON: (text: string) => unknown };

/** The representation of an integer in a document. */
export function jsonInteger(value: bigint): number | bigint {
  const nearest = Number(value);
  return Number.isSafeInteger(nearest) || BigInt.asIntN(64, value) !== value ? nearest : value;
}

/** Whether a value is a JSON number in either representation. */
export function isNumeric(value: JsonValue | undefined): value is number | bigint {
  return typeof value === "number" || typeof value === "bigint";
}

/** `JSON.parse` that does not round int64 values. @throws SyntaxError */
export function parseExactJson(text: string): unknown {
  return mayHaveLargeInteger(text) ? JSON.parse(text, reviveInteger) : JSON.parse(text);
}

/** `JSON.stringify` that writes a `bigint` as a number. */
export function exactJson(value: unknown, indent?: number): string {
  try {
    return JSON.stringify(value, undefined, indent);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return JSON.stringify(value, replaceInteger, indent);
  }
}

function reviveInteger(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value !== "number" || Number.isSafeInteger(value)) return value;
  const source = context?.source ?? "";
  return largeLiteral.test(source) ? jsonInteger(BigInt(source)) : value;
}

function replaceInteger(_key: string, value: unknown): unknown {
  return typeof value === "bigint" ? rawJSON(String(value)) : value;
}

/** Samples every 16th character, which a run of 16 digits cannot avoid. A run inside a string may count too. */
function mayHaveLargeInteger(text: string): boolean {
  for (let end = largeDigitsMin - 1; end < text.length; end += largeDigitsMin) {
    if (!isDigit(text.charCodeAt(end))) continue;
    let start = end;
    while (start > 0 && isDigit(text.charCodeAt(start - 1))) start--;
    while (end < text.length && isDigit(text.charCodeAt(end))) end++;
    if (end - start >= largeDigitsMin && /^[\s,\]}]?$/.test(text.charAt(end))) return true;
  }
  return false;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}
