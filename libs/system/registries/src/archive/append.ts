// Appends to a tar stream. Unlike unpacking and packing it, this changes none of its bytes, and passes on what it
// cannot read, such as an unknown compression, for the runtime to accept or reject.
import { posix } from "node:path";
import { buffer } from "node:stream/consumers";

interface Appender {
  /** Gets each entry, without the content of a large one. */
  visit(name: string, content: Buffer | undefined): void;
  /** A second archive, which goes before the end marker of the first. Runs only if that is reached. */
  entries(): AsyncIterable<Uint8Array>;
}

export const blockBytes = 512;
const headerOffsets = { mode: 100, size: 124, type: 156, magic: 257 };
const contentBytesMax = 4 * 2 ** 20;

export async function* appended(archive: AsyncIterable<Uint8Array>, appender: Appender): AsyncGenerator<Uint8Array> {
  const iterator = archive[Symbol.asyncIterator]();
  let pending: Uint8Array = Buffer.alloc(0);
  async function* take(sizeBytes: number): AsyncGenerator<Uint8Array> {
    for (let left = sizeBytes; left > 0;) {
      if (pending.length === 0) {
        const next = await iterator.next();
        if (next.done === true) return;
        pending = next.value;
      }
      const chunk = pending.subarray(0, Math.min(left, pending.length));
      pending = pending.subarray(chunk.length);
      left -= chunk.length;
      yield chunk;
    }
  }
  const read = (sizeBytes: number): Promise<Buffer> => buffer(take(sizeBytes));
  try {
    for (;;) {
      const block = await read(blockBytes);
      if (block.equals(Buffer.alloc(blockBytes))) yield* appender.entries();
      yield block;
      const header = parseHeader(block);
      if (header === undefined) break;
      const paddedBytes = Math.ceil(header.sizeBytes / blockBytes) * blockBytes;
      const content = paddedBytes <= contentBytesMax ? await read(paddedBytes) : undefined;
      yield* content === undefined ? take(paddedBytes) : [content];
      // The next entry has 8 GiB or more, and its own header does not tell where it ends.
      if (header.isExtension && content?.includes(" size=") !== false) break;
      appender.visit(header.name, content?.subarray(0, header.sizeBytes));
    }
    yield* take(Infinity);
  } finally {
    // Not awaited: a read of a silent pipe may be in flight.
    iterator.return?.().catch(() => undefined);
  }
}

function parseHeader(block: Buffer): { name: string; sizeBytes: number; isExtension: boolean } | undefined {
  const field = (offset: number, length: number): string =>
    block.toString("latin1", offset, offset + length).split("\0")[0] ?? "";
  const size = field(headerOffsets.size, 12).trim();
  if (field(headerOffsets.magic, 5) !== "ustar" || !/^[0-7]+$/.test(size)) return undefined;
  return {
    name: posix.normalize(field(0, headerOffsets.mode)),
    sizeBytes: Number.parseInt(size, 8),
    isExtension: field(headerOffsets.type, 1) === "x",
  };
}
