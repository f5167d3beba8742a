// Formats the `Warning` headers of a response.

/** Maximum total length of a response's warnings. Beyond it, each is truncated and the last ones are dropped. */
const warningsLengthMax = 4096;
const cutWarningLength = 256;

/** Returns the deduplicated values of the `Warning` headers. */
export function warningHeaders(texts: readonly string[]): string[] {
  const all = [...new Set(texts)];
  const lengthOf = (some: readonly string[]): number => some.reduce((sum, text) => sum + text.length, 0);
  if (lengthOf(all) <= warningsLengthMax) return all.map(warningHeader);
  const cut = all.slice(0, warningsLengthMax).map((text) => text.slice(0, cutWarningLength));
  let length = 0;
  const end = cut.findIndex((text) => (length += text.length) >= warningsLengthMax);
  return cut.slice(0, end < 0 ? cut.length : end + 1).map(warningHeader);
}

/** RFC 7234 warn-code 299, with quotes and control characters made safe. A header has one character for each byte of UTF-8. */
function warningHeader(text: string): string {
  const safe = text.replace(/[\u0000-\u001f\u007f-\u009f]/g, " ").replace(/(["\\])/g, "\\$1");
  return `299 - "${String.fromCharCode(...new TextEncoder().encode(safe))}"`;
}
