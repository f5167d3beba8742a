/**
 * Decodes a file that a person saved: UTF-8 or UTF-16 of either byte order, with or without a byte order mark.
 * CRLF and CR become LF. UTF-16 without a mark is recognised when the first character is ASCII.
 * @throws TypeError if the bytes are not valid in the detected encoding
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = detectEncoding(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replace(/\r\n?/g, "\n");
  } catch (cause) {
    throw new TypeError(`the file is not valid ${encoding.toUpperCase()}; save it as UTF-8`, { cause });
  }
}

function detectEncoding([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || second === 0) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || first === 0) return "utf-16be";
  return "utf-8";
}
