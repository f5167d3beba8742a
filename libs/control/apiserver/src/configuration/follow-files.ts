// Keeps a configuration current while its files change. An invalid edit leaves the last valid one in effect.
import { isDeepStrictEqual } from "node:util";
import { type FileWatcher, watchFiles } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

export interface FollowedFiles<T> {
  /** `authentication`, for the log. */
  readonly name: string;
  /** Reports each file that it depends on. It rejects their content by throwing. */
  readonly load: (beforeRead: (path: string) => void) => Promise<T>;
  readonly apply: (configuration: T) => void;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** Applies the configuration once, and again after each change until `signal` aborts. @throws as the first `load` */
export async function followFiles<T>(
  platform: Platform,
  { name, load, apply, logger, signal }: FollowedFiles<T>,
): Promise<void> {
  let watched: { readonly key: string; readonly watcher: FileWatcher } | undefined;
  let applied: readonly (Buffer | undefined)[] = [];
  /** A watcher's first poll reports the files as they were loaded. Applying them again would empty the webhooks' caches. */
  const onChange = async (contents: readonly Buffer[]): Promise<void> => {
    if (!isDeepStrictEqual(contents, applied)) await reload();
  };
  const reload = async (): Promise<void> => {
    const files: string[] = [];
    const contents: (Buffer | undefined)[] = [];
    const configuration = await load((path) => {
      files.push(path);
      contents.push(contentOf(platform, path));
    });
    if (signal.aborted) return;
    apply(configuration);
    applied = contents;
    if (files.length === 0) return;
    logger.info({ files }, `loaded the ${name} configuration`);
    const key = files.join("\n");
    if (key === watched?.key) return;
    watched?.watcher.close();
    const onError = (error: unknown): void =>
      logger.error({ error: String(error) }, `cannot reload the ${name} configuration; keeping the previous one`);
    watched = { key, watcher: watchFiles(files, { onChange, onError }, { platform }) };
  };
  signal.addEventListener("abort", () => watched?.watcher.close(), { once: true });
  await reload();
}

/** The loader reports a file that cannot be read. */
function contentOf({ files }: Platform, path: string): Buffer | undefined {
  try {
    return files.readFileSync(path);
  } catch {
    return undefined;
  }
}
