// Go rejects `8080.0` and `1e3` in an integer field, but after `JSON.parse` they are indistinguishable from integers.
import { checkStructure, decodingErrorText } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";

/** The end of a number with a fraction or an exponent. It may also match inside a string. */
const floatEnd = /\d[.eE][-+]?\d+[\s,\]}]/;

/**
 * Go's error for the first integer field that `text` writes as a float. The n-th float literal is replaced by n.5,
 * which only integer fields reject, and which identifies the literal in the error. Integers, already checked, become 0.
 * @param text a JSON object that has no other type error
 */
export function floatLiteralError(typeName: string, text: string): string | undefined {
  if (!floatEnd.test(text)) return undefined;
  const literals: string[] = [];
  const marked = JSON.parse(text, (_key, value: unknown, { source = "" }: { source?: string } = {}) => {
    if (typeof value !== "number") return value;
    return /[.eE]/.test(source) ? literals.push(source) - 0.5 : 0;
  }) as JsonObject;
  if (literals.length === 0) return undefined;
  const error = decodingErrorText(checkStructure(typeName, marked), false);
  return error?.replace(/number (\d+)\.5/, (_match, index: string) => `number ${literals[Number(index)]}`);
}
