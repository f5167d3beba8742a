// Follows credential files by polling, which also works across renames, symlinks and network file systems.
import type { Platform, WithPlatform } from "@triarch/platform";
import type { KeyPairPaths } from "./certificate-files.ts";
import { isMatchingPair } from "./certificate-info.ts";
import type { KeyPair } from "./certificates.ts";

/** A running watch. It does not keep the process alive. */
export interface FileWatcher {
  close(): void;
}

/** The callbacks of a watch. */
export interface WatchOptions<T> {
  /** Called after the first poll and after each change. If it throws, it is called again at the next poll. */
  readonly onChange: (value: T) => void | Promise<void>;
  /** Called once for a failure that lasts two polls; a single failure is normal while files are being replaced. */
  readonly onError?: (error: unknown) => void;
  /** Default: 1000. */
  readonly intervalMs?: number | undefined;
}

/** Reports the contents of the files, in the given order. */
export function watchFiles(
  files: readonly string[],
  options: WatchOptions<readonly Buffer[]>,
  { platform }: WithPlatform,
): FileWatcher {
  const { intervalMs = 1_000 } = options;
  let applied: readonly Buffer[] = [];
  let failures = 0;
  let closed = false;
  let isPolling = false;
  /** A second read or a second failure proves nothing if its poll has come early. */
  let readAtMs = -Infinity;
  let lastVersion = "";
  let settledVersion = "";
  const poll = async (): Promise<void> => {
    if (isPolling || platform.clock.monotonicMs() - readAtMs < intervalMs / 2) return;
    isPolling = true;
    try {
      const version = files.map((file) => versionOf(platform, file)).join();
      if (version === settledVersion) return;
      const contents = await Promise.all(files.map((file) => platform.files.readFile(file)));
      if (closed) return;
      if (contents.some((content, index) => applied[index]?.equals(content) !== true)) await options.onChange(contents);
      applied = contents;
      failures = 0;
      // Timestamps are coarse: a write right after a read can leave them unchanged, so each version is read twice.
      settledVersion = version === lastVersion ? version : "";
      lastVersion = version;
    } catch (error) {
      settledVersion = "";
      failures += 1;
      if (failures === 2) options.onError?.(error);
    } finally {
      isPolling = false;
      if (settledVersion === "") readAtMs = platform.clock.monotonicMs();
    }
  };
  const timer = platform.timers.poll(intervalMs, () => void poll());
  return {
    close: () => {
      closed = true;
      timer.cancel();
    },
  };
}

function versionOf(platform: Platform, file: string): string {
  const { ino, size, ctimeMs } = platform.files.statSync(file);
  return `${ino}/${size}/${ctimeMs}`;
}

/** Reports a key pair, but never a certificate with the wrong key. */
export function watchKeyPair(
  paths: KeyPairPaths,
  options: WatchOptions<KeyPair>,
  { platform }: WithPlatform,
): FileWatcher {
  return watchFiles(
    [paths.certificateFile, paths.keyFile],
    {
      ...options,
      onChange: ([certificate, key]) => {
        const pair = { certificatePem: String(certificate), keyPem: String(key) };
        if (!isMatchingPair(pair)) throw new Error(`${paths.certificateFile} does not match ${paths.keyFile}`);
        return options.onChange(pair);
      },
    },
    { platform },
  );
}
