import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/**
 * Decodes a file that a person saved, as the Encoding Standard's "decode" does: a byte order mark selects UTF-8 or
 * UTF-16, and the default is UTF-8. Unlike there, invalid bytes are an error and not U+FFFD. CRLF and CR become LF.
 * @throws TypeError
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = getBOMEncoding(bytes) ?? "utf-8";
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // ASCII in UTF-16 without a mark is valid UTF-8, and would be misread.
    if (text.slice(0, 2).includes("\0")) throw new TypeError("the text begins with a NUL character");
    return text.replace(/\r\n?/g, "\n");
  } catch (cause) {
    throw new TypeError(`the file is not valid ${encoding.toUpperCase()}; save it as UTF-8`, { cause });
  }
}
