// Follows a kubeconfig on disk, so that a running process picks up new servers, certificates and tokens.
import { serialQueue, type Timer } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { ClusterAccess } from "./cluster-access.ts";
import { readKubeconfig } from "./kubeconfig.ts";

/** Polling also sees a replaced file or a switched symbolic link, which inotify on the file does not. */
const pollIntervalMs = 1_000;

/** A kubeconfig and the files that it refers to. */
export class KubeconfigFile {
  readonly #platform: Platform;
  readonly #file: string;
  /** The version of each file just before it was read. */
  readonly #versions = new Map<string, string>();
  #applied = "";
  readonly #serially = serialQueue();
  #onChange: ((access: ClusterAccess) => void) | undefined;
  #timer: Timer | undefined;

  constructor(platform: Platform, file: string) {
    this.#platform = platform;
    this.#file = file;
  }

  /** The first read. @throws Error that names the file and the field */
  async load(): Promise<ClusterAccess> {
    const access = await this.#read();
    this.#applied = JSON.stringify(access);
    return access;
  }

  /** Calls `onChange` after each valid change. An invalid or half-written state is logged and skipped. */
  follow(onChange: (access: ClusterAccess) => void, logger: Logger | undefined): void {
    this.#onChange = onChange;
    this.#timer = this.#platform.timers.poll(pollIntervalMs, () => {
      if ([...this.#versions].every(([path, version]) => versionOf(this.#platform, path) === version)) return;
      this.reload().catch((error: unknown) =>
        logger?.warn({ file: this.#file, error: String(error) }, "kubeconfig not reloaded; keeping the previous one"),
      );
    });
  }

  /** Reads the files now, after any reload that is in progress. */
  reload(): Promise<void> {
    return this.#serially(async () => {
      const access = await this.#read();
      if (JSON.stringify(access) === this.#applied) return;
      // Throws when only one of certificate and key has been replaced so far.
      this.#platform.network.createSecureContext({ cert: access.clientCertificatePem, key: access.clientKeyPem });
      this.#applied = JSON.stringify(access);
      this.#onChange?.(access);
    });
  }

  close(): void {
    this.#timer?.cancel();
    this.#onChange = undefined;
  }

  #read(): Promise<ClusterAccess> {
    this.#versions.clear();
    return readKubeconfig(this.#file, (path) => this.#versions.set(path, versionOf(this.#platform, path)), {
      platform: this.#platform,
    });
  }
}

function versionOf(platform: Platform, path: string): string {
  try {
    const { ino, size, ctimeMs } = platform.files.statSync(path);
    return `${ino}/${size}/${ctimeMs}`;
  } catch {
    return "unreadable";
  }
}
