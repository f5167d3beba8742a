// Decodes Base64 as Go's `encoding/base64` does: standard alphabet, required padding, and ignored line breaks. Errors
// report the same offset as Go. `Uint8Array.fromBase64` accepts more input and reports no offset.

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const padding = 0x3d;
const lineFeed = 0x0a;
const carriageReturn = 0x0d;
/** Below this, the call costs more than the loop. */
const nativeCharactersMin = 64;
const valueOf = new Int8Array(256).fill(-1);
for (let i = 0; i < alphabet.length; i++) valueOf[alphabet.charCodeAt(i)] = i;

/** The input is not valid base64. The message matches Go's. */
export class Base64Error extends Error {
  override readonly name = "Base64Error";
  constructor(offset: number) {
    super(`illegal base64 data at input byte ${offset}`);
  }
}

/** @throws Base64Error */
export function base64Bytes(text: string): Uint8Array {
  return (text.length >= nativeCharactersMin ? decodeCanonical(text) : undefined) ?? decodeByGroups(text);
}

/** @returns undefined unless the text is as an encoder writes it, where both decoders agree */
function decodeCanonical(text: string): Uint8Array | undefined {
  try {
    const bytes = Uint8Array.fromBase64(text, { lastChunkHandling: "strict" });
    return Math.ceil(bytes.length / 3) * 4 === text.length ? bytes : undefined; // it skips white space
  } catch {
    return undefined;
  }
}

function decodeByGroups(text: string): Uint8Array {
  const bytes = new Uint8Array(Math.ceil((text.length * 3) / 4));
  let written = 0;
  let at = 0;
  for (;;) {
    let group = 0;
    let digits = 0;
    while (digits < 4) {
      if (at === text.length) {
        if (digits === 0) return bytes.subarray(0, written);
        throw new Base64Error(at - digits);
      }
      const code = text.charCodeAt(at++);
      if (code === lineFeed || code === carriageReturn) continue;
      const value = code < 256 ? (valueOf[code] as number) : -1;
      if (value < 0) {
        if (code !== padding || digits < 2) throw new Base64Error(at - 1);
        endPadded(text, at, digits);
        group <<= 6 * (4 - digits);
        for (let i = 0; i < digits - 1; i++) bytes[written++] = (group >> (16 - 8 * i)) & 0xff;
        return bytes.subarray(0, written);
      }
      group = (group << 6) | value;
      digits += 1;
    }
    bytes[written++] = (group >> 16) & 0xff;
    bytes[written++] = (group >> 8) & 0xff;
    bytes[written++] = group & 0xff;
  }
}

/** Checks what follows the first `=`: one more if only two digits came before, then nothing. */
function endPadded(text: string, start: number, digits: number): void {
  let at = skipLineBreaks(text, start);
  if (digits === 2) {
    if (at === text.length) throw new Base64Error(text.length);
    if (text.charCodeAt(at) !== padding) throw new Base64Error(at - 1);
    at = skipLineBreaks(text, at + 1);
  }
  if (at < text.length) throw new Base64Error(at);
}

function skipLineBreaks(text: string, start: number): number {
  let at = start;
  while (text.charCodeAt(at) === lineFeed || text.charCodeAt(at) === carriageReturn) at += 1;
  return at;
}
