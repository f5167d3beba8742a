// Decodes the CRI log format. Each line is `TIME STREAM TAG CONTENT`; the tag is F, or P if the content continues.
import type { LogOptions } from "@triarch/cri";

export const newline = 0x0a;
const space = 0x20;
const partialTag = 0x50;
const [stdout, stderr] = [Buffer.from("stdout "), Buffer.from("stderr ")];
const streamBytes = stdout.length;
/** Runtimes split lines at 8 or 16 KiB unless configured otherwise. A longer one is dropped. */
const lineBytesMax = 16 * 1024 * 1024;

export class LogDecoder {
  readonly #options: LogOptions;
  #rest: Buffer = Buffer.alloc(0);
  #continues = false;

  constructor(options: LogOptions) {
    this.#options = options;
  }

  /** @returns the output of the lines that this chunk completes */
  push(chunk: Buffer): Buffer {
    // A line's output is never longer than the line, so it is moved to the front of this copy.
    const bytes = Buffer.concat([this.#rest, chunk]);
    let [start, outputEnd] = [0, 0];
    for (let end = bytes.indexOf(newline); end >= 0; end = bytes.indexOf(newline, start)) {
      outputEnd = this.#decode(bytes, start, end, outputEnd);
      start = end + 1;
    }
    this.#rest = bytes.subarray(bytes.length - start > lineBytesMax ? bytes.length : start);
    return bytes.subarray(0, outputEnd);
  }

  /** A damaged line, as after a power cut, is skipped. @param end the offset of its newline. @returns the output's new end */
  #decode(bytes: Buffer, start: number, end: number, outputEnd: number): number {
    const { stream = "all", sinceMs, timestamps } = this.#options;
    const timeEnd = fieldEnd(bytes, start, end);
    const tagStart = timeEnd + 1 + streamBytes;
    const tagEnd = fieldEnd(bytes, tagStart, end);
    if (tagEnd >= end) return outputEnd;
    const isWanted =
      (stream !== "stderr" && hasAt(bytes, timeEnd + 1, stdout)) ||
      (stream !== "stdout" && hasAt(bytes, timeEnd + 1, stderr));
    if (!isWanted) return outputEnd;
    if (sinceMs !== undefined && Date.parse(bytes.toString("latin1", start, timeEnd)) < sinceMs) return outputEnd;
    const timeBytes = timestamps && !this.#continues ? timeEnd + 1 - start : 0;
    this.#continues = bytes[tagStart] === partialTag;
    const contentEnd = this.#continues ? end : end + 1;
    if (timeBytes > 0) bytes.copyWithin(outputEnd, start, timeEnd + 1);
    bytes.copyWithin(outputEnd + timeBytes, tagEnd + 1, contentEnd);
    return outputEnd + timeBytes + contentEnd - (tagEnd + 1);
  }
}

/** @returns the offset of the next space, or at least `end` */
function fieldEnd(bytes: Buffer, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at] !== space) at++;
  return at;
}

function hasAt(bytes: Buffer, start: number, field: Buffer): boolean {
  for (let at = 0; at < streamBytes; at++) if (bytes[start + at] !== field[at]) return false;
  return true;
}
