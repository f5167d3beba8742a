/** A snapshot file to read from. */
import type { FileHandle } from "node:fs/promises";
import { BoundedMap } from "@triarch/base";
import type { ByteSource } from "@triarch/bbolt";
import type { Platform } from "@triarch/platform";

export interface SnapshotSource extends ByteSource {
  close(): Promise<void>;
}

/** @throws the system's error when the file cannot be read */
export async function openSnapshotSource(platform: Platform, file: string): Promise<SnapshotSource> {
  const handle = await platform.files.open(file, "r");
  try {
    return { ...(await fileSource(handle)), close: () => handle.close() };
  } catch (error) {
    await handle.close();
    throw error;
  }
}

const blockBytes = 256 * 1024;
const cachedBlocksMax = 16;
/** Reads of at least this size bypass the block cache. */
const directBytesMin = 32 * 1024;

/** Pages are mostly read in file order, so they are served from a few large blocks. */
async function fileSource(file: FileHandle): Promise<ByteSource> {
  const { size } = await file.stat();
  const blocks = new BoundedMap<number, Uint8Array>(cachedBlocksMax);
  const readRange = async (offset: number, length: number): Promise<Uint8Array> => {
    const buffer = Buffer.allocUnsafeSlow(Math.max(0, Math.min(length, size - offset)));
    const { bytesRead } = await file.read(buffer, 0, buffer.length, offset);
    return new Uint8Array(buffer.buffer, 0, bytesRead);
  };
  return {
    sizeBytes: size,
    read: async (offset, length) => {
      const within = offset % blockBytes;
      if (within + length > blockBytes || length >= directBytesMin) return readRange(offset, length);
      const block = blocks.get(offset - within) ?? (await readRange(offset - within, blockBytes));
      blocks.set(offset - within, block);
      return block.subarray(within, within + length);
    },
  };
}
