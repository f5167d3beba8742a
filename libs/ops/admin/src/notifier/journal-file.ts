// notifications.json, a server's copy of the journal. The notifier works without it, since it must report a full disk.
import { join } from "node:path";
import { writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { isCode, messageOf } from "@triarch/reporting";
import type { Logger } from "@triarch/telemetry";
import { emptyJournal, mergeJournals, pruned, retentionMs, type Journal } from "../notify/journal.ts";

export class JournalFile {
  readonly #platform: Platform;
  readonly #logger: Logger;
  readonly #path: string;
  /** Only the newest waits for a write in flight. */
  #waiting: Journal | undefined;
  #writing: Promise<void> | undefined;

  constructor(platform: Platform, dataDir: string, logger: Logger) {
    this.#platform = platform;
    this.#logger = logger;
    this.#path = join(dataDir, "notifications.json");
  }

  /** @param hasPeers they forget an incident that is over, so a very old copy would open it again */
  async read(hasPeers: boolean): Promise<Journal> {
    const { files, clock } = this.#platform;
    try {
      const journal = JSON.parse(await files.readFile(this.#path, "utf8")) as Journal;
      if (journal.formatVersion !== 1) throw new Error("it has an unknown format version");
      const isOutdated = hasPeers && clock.nowMs() - (await files.stat(this.#path)).mtimeMs > retentionMs;
      return isOutdated ? emptyJournal : pruned(mergeJournals(emptyJournal, journal), clock.nowMs());
    } catch (error) {
      if (!isCode(error, "ENOENT"))
        this.#logger.warn({ error }, `cannot use ${this.#path}, so a message may be repeated: ${messageOf(error)}`);
      return emptyJournal;
    }
  }

  save(journal: Journal): void {
    this.#waiting = journal;
    this.#writing ??= this.#write().finally(() => (this.#writing = undefined));
  }

  async settled(): Promise<void> {
    await this.#writing;
  }

  async #write(): Promise<void> {
    while (this.#waiting !== undefined) {
      const content = JSON.stringify(this.#waiting);
      this.#waiting = undefined;
      await writePrivateFile(this.#path, content, { platform: this.#platform }).catch((error: unknown) =>
        this.#logger.warn({ error }, `cannot write ${this.#path}: ${messageOf(error)}`),
      );
    }
  }
}
