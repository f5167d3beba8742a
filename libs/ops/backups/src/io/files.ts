// Streams, and files that are private, bounded and durable.
import { join } from "node:path";
import { pipeline, type Transform } from "node:stream";
import { createGunzip, createGzip } from "node:zlib";
import type { Platform, WithPlatform } from "@triarch/platform";
import { BackupError } from "./errors.ts";

export type Chunks = AsyncIterable<Uint8Array>;

export interface WriteLimits {
  readonly sizeBytesMax?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((sizeBytes: number) => void) | undefined;
}

const chunkSize = 256 * 1024;

/** Writes a file with mode 0600, without syncing it. @returns its size. @throws BackupError past `sizeBytesMax` */
export async function writeChunks(
  file: string,
  chunks: Chunks,
  { platform, ...limits }: WithPlatform & WriteLimits,
): Promise<number> {
  let sizeBytes = 0;
  async function* counted(): Chunks {
    for await (const chunk of chunks) {
      limits.signal?.throwIfAborted();
      sizeBytes += chunk.length;
      requireWithinQuota(sizeBytes, limits);
      limits.onProgress?.(sizeBytes);
      yield chunk;
    }
  }
  await platform.files.writeFile(file, counted(), { mode: 0o600 });
  return sizeBytes;
}

/** @throws BackupError */
export function requireWithinQuota(sizeBytes: number, { sizeBytesMax = Infinity }: WriteLimits): void {
  if (sizeBytes <= sizeBytesMax) return;
  throw new BackupError(
    `it expands past the quota of ${sizeBytesMax} bytes; if that is expected, raise --quota-backend-bytes`,
  );
}

/** Compresses off the calling thread. */
export function gzipped(chunks: Chunks): Chunks {
  return through(chunks, createGzip({ level: 3, chunkSize }));
}

/** Decompresses off the calling thread. */
export function gunzipped(chunks: Chunks): Chunks {
  return through(chunks, createGunzip({ chunkSize }));
}

async function* through(chunks: Chunks, transform: Transform): Chunks {
  // An error destroys the transform, so the iteration reports it.
  yield* pipeline(chunks, transform, () => undefined) as Chunks;
}

/** Syncs a file, or the entries of a directory. */
export async function syncPath(path: string, { platform }: WithPlatform): Promise<void> {
  await using handle = await platform.files.open(path, "r");
  await handle.sync();
}

const syncsAtOnce = 16;

/** Syncs a directory and everything below it. */
export async function syncTree(platform: Platform, directory: string): Promise<void> {
  const names = await platform.files.readdir(directory, { recursive: true });
  for (let i = 0; i < names.length; i += syncsAtOnce)
    await Promise.all(names.slice(i, i + syncsAtOnce).map((name) => syncPath(join(directory, name), { platform })));
  await syncPath(directory, { platform });
}
