/**
 * CRC32-C (Castagnoli, reflected polynomial 0x82F63B78): the checksum of etcd's HashKV, of bbolt snapshots' status hash
 * and of our WAL. Sixteen tables let sixteen bytes go through per step, read as four words.
 */
const polynomial = 0x82f63b78;
const stepBytes = 16;
/** V8 stores arrays up to this length on its heap, and would have to move them off it to create a word view. */
const bytewiseMax = 64;

/** At `256 * n + byte`: what `byte` adds to the checksum when `n` more bytes follow it. */
const table = buildTable();

/**
 * @param seed checksum of the bytes before, so that `crc32c(b, crc32c(a))` is the checksum of a and b joined
 * @returns unsigned 32-bit integer
 */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  const { length } = bytes;
  const wholeEnd = length > bytewiseMax ? length - (length % stepBytes) : 0;
  let crc = wholeEnd === 0 ? ~seed : inSteps(new DataView(bytes.buffer, bytes.byteOffset), wholeEnd, ~seed);
  for (let i = wholeEnd; i < length; i++) crc = (crc >>> 8) ^ table[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
}

function inSteps(words: DataView, end: number, before: number): number {
  // A bundler turns the constant into a variable, which V8 would load for each byte.
  const entries = table;
  let crc = before | 0;
  for (let i = 0; i < end; i += stepBytes) {
    // Only the last term depends on the previous step.
    crc =
      ofWord(entries, words.getInt32(i + 12, true), 0) ^
      ofWord(entries, words.getInt32(i + 8, true), 4 * 256) ^
      ofWord(entries, words.getInt32(i + 4, true), 8 * 256) ^
      ofWord(entries, words.getInt32(i, true) ^ crc, 12 * 256);
  }
  return crc;
}

/** @param at the offset of the table for the word's last byte */
const ofWord = (entries: Int32Array, word: number, at: number): number =>
  entries[at + 768 + (word & 0xff)]! ^
  entries[at + 512 + ((word >>> 8) & 0xff)]! ^
  entries[at + 256 + ((word >>> 16) & 0xff)]! ^
  entries[at + (word >>> 24)]!;

function buildTable(): Int32Array {
  const built = new Int32Array(stepBytes * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1;
    built[byte] = crc;
  }
  for (let at = 256; at < built.length; at++) {
    const previous = built[at - 256]!;
    built[at] = (previous >>> 8) ^ built[previous & 0xff]!;
  }
  return built;
}
