import type { DynamicLibraryResult } from "node:ffi";
import { close, fdatasync, fstat, ftruncate, open, read, write } from "node:fs";
import { promisify } from "node:util";

/** Files by descriptor, for the write-ahead log. Unlike a `FileHandle`, one that is never closed is no error. */
export interface Descriptors {
  open(path: string, flags: number, mode: number): Promise<number>;
  sizeBytes(fd: number): Promise<number>;
  /** @returns how many bytes were read */
  read(fd: number, into: Uint8Array, position: number): Promise<number>;
  /** @returns how many bytes were written */
  write(fd: number, bytes: Uint8Array, position: number): Promise<number>;
  truncate(fd: number, sizeBytes: number): Promise<void>;
  /**
   * Allocates the blocks up to this offset, and keeps the file's length. It blocks, but writes no data.
   * @returns false if the disk is full, or the system cannot do that
   */
  allocate(fd: number, sizeBytes: number): boolean;
  datasync(fd: number): Promise<void>;
  close(fd: number): Promise<void>;
}

const [fstatAsync, readAsync, writeAsync] = [promisify(fstat), promisify(read), promisify(write)];

export const systemDescriptors: Descriptors = {
  open: promisify(open),
  sizeBytes: async (fd) => (await fstatAsync(fd)).size,
  read: async (fd, into, position) => (await readAsync(fd, into, 0, into.length, position)).bytesRead,
  write: async (fd, bytes, position) => (await writeAsync(fd, bytes, 0, bytes.length, position)).bytesWritten,
  truncate: promisify(ftruncate),
  allocate,
  datasync: promisify(fdatasync),
  close: promisify(close),
};

const signatures = { fallocate: { arguments: ["i32", "i32", "i64", "i64"], return: "i32" } } as const;
/** FALLOC_FL_KEEP_SIZE */
const keepSize = 1;
let libc: DynamicLibraryResult<typeof signatures> | undefined;

/** Node has no `fallocate`. Only Linux has this one, and `node:ffi` may be disabled. */
function allocate(fd: number, sizeBytes: number): boolean {
  try {
    libc ??= process.getBuiltinModule("node:ffi").dlopen(null, signatures);
  } catch {
    return false;
  }
  return libc.functions.fallocate(fd, keepSize, 0n, BigInt(sizeBytes)) === 0;
}
