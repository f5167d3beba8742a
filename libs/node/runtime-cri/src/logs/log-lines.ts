// Decodes the CRI log format. Each line is `TIME STREAM TAG CONTENT`; the tag is F, or P if the content continues.
import type { LogOptions } from "@triarch/cri";

export const newline = 0x0a;
const space = 0x20;
const partialTag = 0x50;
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
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const output: Buffer[] = [];
    let start = 0;
    for (let end = bytes.indexOf(newline); end >= 0; end = bytes.indexOf(newline, start)) {
      this.#decode(bytes.subarray(start, end + 1), output);
      start = end + 1;
    }
    this.#rest = bytes.subarray(bytes.length - start > lineBytesMax ? bytes.length : start);
    return Buffer.concat(output);
  }

  /** A damaged line, as after a power cut, is skipped. */
  #decode(line: Buffer, output: Buffer[]): void {
    const { stream = "all", sinceMs, timestamps } = this.#options;
    const timeEnd = line.indexOf(space);
    const streamEnd = line.indexOf(space, timeEnd + 1);
    const tagEnd = line.indexOf(space, streamEnd + 1);
    if (timeEnd < 0 || streamEnd < 0 || tagEnd < 0) return;
    const source = line.toString("latin1", timeEnd + 1, streamEnd);
    if (stream === "all" ? source !== "stdout" && source !== "stderr" : source !== stream) return;
    if (sinceMs !== undefined && Date.parse(line.toString("latin1", 0, timeEnd)) < sinceMs) return;
    if (timestamps && !this.#continues) output.push(line.subarray(0, timeEnd + 1));
    this.#continues = line[streamEnd + 1] === partialTag;
    output.push(line.subarray(tagEnd + 1, this.#continues ? -1 : line.length));
  }
}
