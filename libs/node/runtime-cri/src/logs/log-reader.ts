// Reads a container's log from its rotated files and its current one, and follows it across rotations.
import { open, stat, type FileHandle } from "node:fs/promises";
import { PassThrough, pipeline, type Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { ignoreMissing } from "@triarch/base";
import type { LogOptions } from "@triarch/cri";
import { logFilesOf } from "./log-files.ts";
import { LogDecoder, newline } from "./log-lines.ts";

const chunkBytes = 256 * 1024;
const tailStepBytes = 32 * 1024;
const pollMs = 100;

interface Cursor {
  readonly handle: FileHandle;
  readonly inode: number;
  /** The size when the file was opened. */
  readonly sizeBytes: number;
  offset: number;
}

/** The stream ends when the signal aborts. @param isRunning tells a follower whether more can come */
export function logStream(logPath: string, options: LogOptions, isRunning: () => Promise<boolean>): Readable {
  const output = new PassThrough();
  const chunks = readLog(logPath, options, async () => !output.destroyed && (await isRunning()));
  // A failure destroys the output, where the reader sees it.
  pipeline(chunks, output, () => undefined);
  return output;
}

async function* readLog(
  logPath: string,
  options: LogOptions,
  isRunning: () => Promise<boolean>,
): AsyncGenerator<Buffer> {
  const decoder = new LogDecoder(options);
  const files: Cursor[] = [];
  try {
    for (const path of await logFilesOf(logPath)) await openNext(files, path);
    if (options.tailLines !== undefined) await seekToTail(files, options.tailLines);
    for (const file of files) yield* readFrom(file, decoder, file.sizeBytes);
    for (let running = options.follow; running && options.signal?.aborted !== true;) {
      // Read in this order, nothing that was written before an exit or a rotation is missed.
      running = await isRunning();
      await openNext(files, logPath);
      await delay(pollMs);
      for (const file of files) yield* readFrom(file, decoder, (await file.handle.stat()).size);
      while (files.length > 1) await files.shift()?.handle.close();
    }
  } finally {
    await Promise.all(files.map(({ handle }) => handle.close()));
  }
}

/** Adds the file unless it is missing or already open. */
async function openNext(files: Cursor[], path: string): Promise<void> {
  const found = await stat(path).catch(ignoreMissing);
  if (found === undefined || files.some(({ inode }) => inode === found.ino)) return;
  const handle = await open(path).catch(ignoreMissing);
  if (handle === undefined) return;
  const { ino: inode, size: sizeBytes } = await handle.stat();
  files.push({ handle, inode, sizeBytes, offset: 0 });
}

async function* readFrom(file: Cursor, decoder: LogDecoder, endOffset: number): AsyncGenerator<Buffer> {
  while (file.offset < endOffset) {
    const chunk = await readAt(file, file.offset, Math.min(chunkBytes, endOffset - file.offset));
    if (chunk.length === 0) return;
    file.offset += chunk.length;
    const output = decoder.push(chunk);
    if (output.length > 0) yield output;
  }
}

/** Moves the cursors to the last `lines` lines of the files. Cost: the size of those lines. */
async function seekToTail(files: readonly Cursor[], lines: number): Promise<void> {
  let left = lines;
  for (const file of files.toReversed()) {
    if (left < 0) file.offset = file.sizeBytes;
    for (let end = file.sizeBytes; end > 0 && left >= 0; end -= tailStepBytes) {
      const start = Math.max(0, end - tailStepBytes);
      const chunk = await readAt(file, start, end - start);
      for (let at = chunk.length - 1; at >= 0 && left >= 0; at -= 1) {
        if (chunk[at] !== newline) continue;
        left -= 1;
        if (left < 0) file.offset = start + at + 1;
      }
    }
  }
}

async function readAt({ handle }: Cursor, offset: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, offset);
  return buffer.subarray(0, bytesRead);
}
