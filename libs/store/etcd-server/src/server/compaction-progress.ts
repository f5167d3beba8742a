// Keeps periodic compaction's progress across restarts. The file is only a hint: without it, the period starts over.
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { CompactionProgress } from "./auto-compaction.ts";

const formatVersion = 1;

export class CompactionProgressFile {
  readonly #platform: Platform;
  readonly #path: string;
  readonly #logger: Logger;
  #writing: Promise<void> | undefined;

  constructor(platform: Platform, path: string, logger: Logger) {
    this.#platform = platform;
    this.#path = path;
    this.#logger = logger;
  }

  /** Undefined if the file is missing or unusable, or names a revision that this store has not reached. */
  read(currentRevision: number): CompactionProgress | undefined {
    try {
      const saved = JSON.parse(this.#platform.files.readFileSync(this.#path, "utf8")) as Record<string, unknown>;
      const { retentionMs, dueInMs, revisions } = saved;
      const isPast = (value: unknown): value is number => Number.isInteger(value) && Number(value) <= currentRevision;
      if (saved["formatVersion"] !== formatVersion || !Array.isArray(revisions) || !revisions.every(isPast)) return;
      if (typeof retentionMs === "number" && typeof dueInMs === "number") return { retentionMs, dueInMs, revisions };
    } catch (error) {
      this.#logger.debug({ error: String(error) }, "no usable compaction progress");
    }
    return undefined;
  }

  /** Writes in the background, unless an earlier write is still in flight. */
  save(progress: CompactionProgress): void {
    this.#writing ??= this.#write(progress)
      .catch((error: unknown) => this.#logger.debug({ error }, "failed to save compaction progress"))
      .finally(() => (this.#writing = undefined));
  }

  /** Waits for a write in flight. */
  async close(): Promise<void> {
    await this.#writing;
  }

  async #write(progress: CompactionProgress): Promise<void> {
    await this.#platform.files.writeFile(`${this.#path}.new`, JSON.stringify({ formatVersion, ...progress }), {
      mode: 0o600,
    });
    await this.#platform.files.rename(`${this.#path}.new`, this.#path);
  }
}
