// Finds members in the bytes of a JSON object without parsing the rest.
import { concatBytes, utf8 } from "@triarch/base";

/**
 * @param start the offset of the object's opening brace
 * @param name the member's name, including its quotes
 * @returns the member's value, or undefined if it is absent
 * @throws Error if the scanned bytes are malformed; bytes after the member are not scanned
 * Cost: linear in the bytes before the member, about a nanosecond per byte.
 */
export function memberOf(bytes: Uint8Array, start: number, name: Uint8Array): Uint8Array | undefined {
  let at = expect(bytes, start, openingBrace);
  if (bytes[at] === closingBrace) return undefined;
  for (;;) {
    const nameEnd = stringEnd(bytes, at);
    const valueStart = expect(bytes, skipSpace(bytes, nameEnd), colon);
    const valueEnd = endOf(bytes, valueStart);
    if (isSame(bytes, at, nameEnd, name)) return bytes.subarray(valueStart, valueEnd);
    const next = skipSpace(bytes, valueEnd);
    if (bytes[next] === closingBrace) return undefined;
    at = expect(bytes, next, comma);
  }
}

/**
 * Returns the outline of a JSON object, which holds everything that field selectors use: its scalars and those of its
 * direct child objects. Lists, deeper objects, and the payload of a Secret or ConfigMap (`data`, `binaryData`) are
 * omitted.
 *
 * @throws Error if the scanned bytes are malformed
 * Cost: about a nanosecond per byte, a tenth of `JSON.parse`.
 */
export function outlineOf(bytes: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  addOutline(bytes, 0, parts, true);
  return concatBytes(parts);
}

/** @returns the offset after the end of the object */
function addOutline(bytes: Uint8Array, start: number, parts: Uint8Array[], descends: boolean): number {
  let at = expect(bytes, start, openingBrace);
  parts.push(openingPart);
  let isFirst = true;
  while (bytes[at] !== closingBrace) {
    const nameEnd = stringEnd(bytes, at);
    const valueStart = expect(bytes, skipSpace(bytes, nameEnd), colon);
    const first = bytes[valueStart];
    const isObject = first === openingBrace;
    let valueEnd: number;
    const isSkipped = isObject && (!descends || payloadNames.some((name) => isSame(bytes, at, nameEnd, name)));
    if (isSkipped || first === openingBracket) valueEnd = nestedEnd(bytes, valueStart);
    else {
      if (!isFirst) parts.push(commaPart);
      isFirst = false;
      if (isObject) {
        parts.push(bytes.subarray(at, valueStart));
        valueEnd = addOutline(bytes, valueStart, parts, false);
      } else {
        valueEnd = endOf(bytes, valueStart);
        parts.push(bytes.subarray(at, valueEnd));
      }
    }
    at = skipSpace(bytes, valueEnd);
    if (bytes[at] !== closingBrace) at = expect(bytes, at, comma);
  }
  parts.push(closingPart);
  return at + 1;
}

export const openingBrace = 0x7b;
export const closingBrace = 0x7d;
export const openingBracket = 0x5b;
export const closingBracket = 0x5d;
const quote = 0x22;
const backslash = 0x5c;
export const comma = 0x2c;
export const colon = 0x3a;
const space = 0x20;
const [openingPart, closingPart, commaPart] = [utf8("{"), utf8("}"), utf8(",")];
const payloadNames = [utf8('"data"'), utf8('"binaryData"')];

/** Consumes `byte`, and returns the offset of the next token. */
export function expect(bytes: Uint8Array, at: number, byte: number): number {
  if (bytes[at] !== byte) throw new Error(`no "${String.fromCharCode(byte)}" at byte ${at} of the JSON`);
  return skipSpace(bytes, at + 1);
}

export function skipSpace(bytes: Uint8Array, from: number): number {
  let at = from;
  while ((bytes[at] ?? space + 1) <= space) at += 1;
  return at;
}

export function endOf(bytes: Uint8Array, start: number): number {
  const first = bytes[start];
  if (first === quote) return stringEnd(bytes, start);
  if (first === openingBrace || first === openingBracket) return nestedEnd(bytes, start);
  let at = start;
  for (; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte === comma || byte === closingBrace || byte === closingBracket || byte <= space) break;
  }
  if (at === start) throw new Error(`no value at byte ${at} of the JSON`);
  return at;
}

/** Past this many bytes, a native search for the next quote is worth its call. */
const scannedStringBytesMax = 128;

export function stringEnd(bytes: Uint8Array, start: number): number {
  if (bytes[start] !== quote) throw new Error(`no string at byte ${start} of the JSON`);
  for (let at = start + 1; at < bytes.length;) {
    for (const limit = Math.min(at + scannedStringBytesMax, bytes.length); at < limit; at++) {
      const byte = bytes[at];
      if (byte === quote) return at + 1;
      if (byte === backslash) at += 1;
    }
    const next = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(quote, at);
    if (next < 0) break;
    let escapes = 0;
    while (bytes[next - escapes - 1] === backslash) escapes += 1;
    if (escapes % 2 === 0) return next + 1;
    at = next + 1;
  }
  throw new Error(`the string at byte ${start} of the JSON has no end`);
}

function nestedEnd(bytes: Uint8Array, start: number): number {
  const end = nestedEndBefore(bytes, start, bytes.length);
  if (end === undefined) throw new Error(`what starts at byte ${start} of the JSON has no end`);
  return end;
}

/**
 * Counts braces and brackets together, which is enough because they nest correctly in well-formed JSON.
 * @returns undefined if the object or list does not end before `limit`
 */
export function nestedEndBefore(bytes: Uint8Array, start: number, limit: number): number | undefined {
  const length = Math.min(bytes.length, limit);
  let depth = 0;
  for (let at = start; at < length;) {
    let byte = bytes[at++];
    if (byte === 0x22) {
      // This inlines `stringEnd`, and has numbers for the characters, because nearly all bytes pass through here.
      while (at < length && (byte = bytes[at++]) !== 0x22) if (byte === 0x5c) at += 1;
    } else if (byte === 0x7b || byte === 0x5b) depth += 1;
    else if ((byte === 0x7d || byte === 0x5d) && --depth === 0) return at;
  }
  return undefined;
}

export function isSame(bytes: Uint8Array, start: number, end: number, name: Uint8Array): boolean {
  if (end - start !== name.length) return false;
  for (let i = 0; i < name.length; i++) if (bytes[start + i] !== name[i]) return false;
  return true;
}
