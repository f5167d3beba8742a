// Parses YAML numbers as Go's YAML library does.
import { jsonInteger } from "@triarch/apimachinery";

const prefixes: Readonly<Record<string, RegExp>> = {
  "0x": /^[\da-f]+$/i,
  "0o": /^[0-7]+$/,
  "0b": /^[01]+$/,
};
const decimal = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/;

/**
 * @param text starts with a digit, a sign or a point; underscores between digits are ignored
 * @returns undefined if it is not a number or is out of range, in which case it is a string
 */
export function goNumber(text: string): number | bigint | undefined {
  const plain = text.startsWith(".") ? text : text.replaceAll("_", "");
  const integer = (literal: string): number | bigint | undefined => {
    if (!Number.isFinite(Number(literal))) return undefined;
    return jsonInteger(plain.startsWith("-") ? -BigInt(literal) : BigInt(literal));
  };
  const size = plain.replace(/^[-+]/, "");
  const prefixed = prefixes[size.slice(0, 2).toLowerCase()];
  if (prefixed !== undefined) {
    const digits = size.slice(2);
    return prefixed.test(digits) ? integer(size) : undefined;
  }
  // A leading zero means octal, if all digits are octal.
  if (/^0[0-7]+$/.test(size)) return integer(`0o${size}`);
  if (/^\d+$/.test(size)) return integer(size);
  const value = decimal.test(plain) ? Number(plain) : Number.NaN;
  return Number.isFinite(value) ? value : undefined;
}
