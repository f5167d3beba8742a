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
  datasync: promisify(fdatasync),
  close: promisify(close),
};
