// Reads the small files that a loop needs again at each pass. A read takes four trips to the thread pool, and finding
// that the file is unchanged takes none.
import { perPlatform, type Platform } from "@triarch/platform";

/** Timestamps are coarse, so a second write within this time of the first can leave them unchanged. */
const settleMs = 2_000;
/** Beyond this number, the cache is emptied. */
const filesMax = 256;
const cachedLengthMax = 64 * 1024;

const cacheOf = perPlatform(() => new Map<string, { readonly version: string; readonly text: string }>());

/** @returns the file's present content as UTF-8. @throws the errors of `readFile` */
export async function readPolledFile(platform: Platform, file: string): Promise<string> {
  const cache = cacheOf(platform);
  const version = settledVersionOf(platform, file);
  const cached = cache.get(file);
  if (cached !== undefined && cached.version === version) return cached.text;
  cache.delete(file);
  const text = await platform.files.readFile(file, "utf8");
  if (cache.size >= filesMax) cache.clear();
  if (version !== undefined && text.length <= cachedLengthMax) cache.set(file, { version, text });
  return text;
}

function settledVersionOf({ files, clock }: Platform, file: string): string | undefined {
  try {
    const stats = files.statSync(file, { throwIfNoEntry: false });
    // Pipes and the files of /proc have no size, and change without a new timestamp.
    if (stats === undefined || stats.size === 0 || clock.nowMs() - stats.ctimeMs < settleMs) return undefined;
    return `${stats.dev}/${stats.ino}/${stats.size}/${stats.ctimeMs}`;
  } catch {
    return undefined; // The read reports the error.
  }
}
