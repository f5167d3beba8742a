// Numbers in YAML as Go's reader finds them.
const prefixes: Readonly<Record<string, { readonly base: number; readonly digits: RegExp }>> = {
  "0x": { base: 16, digits: /^[\da-f]+$/i },
  "0o": { base: 8, digits: /^[0-7]+$/ },
  "0b": { base: 2, digits: /^[01]+$/ },
};
const decimal = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/;

/**
 * @param text begins with a digit, a sign or a point; underscores between digits count for nothing
 * @returns undefined for what is no number, or too large for one: it is a text
 */
export function goNumber(text: string): number | undefined {
  const plain = text.startsWith(".") ? text : text.replaceAll("_", "");
  const sign = plain.startsWith("-") ? -1 : 1;
  const size = plain.replace(/^[-+]/, "");
  const prefixed = prefixes[size.slice(0, 2).toLowerCase()];
  if (prefixed !== undefined) {
    const digits = size.slice(2);
    return prefixed.digits.test(digits) ? sign * Number.parseInt(digits, prefixed.base) : undefined;
  }
  // A zero in front makes it octal, where it can be.
  if (/^0[0-7]+$/.test(size)) return sign * Number.parseInt(size, 8);
  const value = decimal.test(plain) ? Number(plain) : Number.NaN;
  return Number.isFinite(value) ? value : undefined;
}
