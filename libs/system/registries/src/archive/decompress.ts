// Recognises an archive's compression by its first bytes. Node has gzip and zstd; the others need their programs.
import { pipeline } from "node:stream";
import { createGunzip, createZstdDecompress } from "node:zlib";
import { hasCommand, pipeThrough } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

const magics = { gzip: "1f8b", zstd: "28b52ffd", bzip2: "425a68", lz4: "04224d18", xz: "fd377a585a00" };
const magicBytesMax = 6;

/** @param withoutProgram `pass` leaves the archive as it is, for a runtime that may know the compression */
export async function* decompressed(
  platform: Platform,
  archive: AsyncIterable<Uint8Array>,
  withoutProgram: "pass" | "fail",
): AsyncGenerator<Uint8Array> {
  const iterator = archive[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  try {
    while (head.length < magicBytesMax) {
      const next = await iterator.next();
      if (next.done === true) throw new Error("the archive is empty or cut short");
      head = Buffer.concat([head, next.value]);
    }
    const start = head.toString("hex", 0, magicBytesMax);
    const [format] = Object.entries(magics).find(([, magic]) => start.startsWith(magic)) ?? [];
    if (format === undefined) yield* whole();
    else if (format === "gzip" || format === "zstd") {
      const inflater = format === "gzip" ? createGunzip() : createZstdDecompress();
      // A failure destroys the inflater, and so reaches its reader.
      yield* pipeline(whole(), inflater, () => undefined) as AsyncIterable<Uint8Array>;
    } else if (await hasCommand(format, { platform })) yield* pipeThrough([format, "-dc"], whole(), { platform });
    else if (withoutProgram === "pass") yield* whole();
    else throw new Error(`the program ${format} is missing; install it, or compress the archive with gzip or zstd`);
  } finally {
    // Not awaited: a read of a silent pipe may be in flight.
    iterator.return?.().catch(() => undefined);
  }
}
