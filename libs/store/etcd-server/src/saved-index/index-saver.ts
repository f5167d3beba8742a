// Saves the key index whenever a start would have to read many rows: after a compaction, and after many writes.
import type { Clock } from "@triarch/base";
import type { Pause } from "@triarch/mvcc";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { MemberDatabase } from "../server/database.ts";
import type { Flusher } from "../server/flusher.ts";
import type { StateMachine } from "../server/state-machine.ts";
import { indexFilePath, writeIndexFile, type IndexSummary } from "./index-file.ts";

/** A start reads fewer bytes of rows than this directly, so a small store never has a saved index. */
export const unsavedBytesMin = 16 * 1024 * 1024;
/** Each save writes the whole index, so a growing store saves only after it has grown by this share. */
const unsavedShareMin = 1 / 8;
const retryAfterMs = 60_000;

export interface IndexSaverParts {
  readonly database: MemberDatabase;
  readonly machine: StateMachine;
  readonly flusher: Flusher;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly unsavedBytesMin: number;
}

class Overtaken extends Error {}

export class IndexSaver {
  readonly #platform: Platform;
  readonly #parts: IndexSaverParts;
  #saved: IndexSummary | undefined;
  #saving: Promise<void> | undefined;
  #isStopped = false;
  #retryAtMs = -Infinity;

  constructor(platform: Platform, parts: IndexSaverParts) {
    this.#platform = platform;
    this.#parts = parts;
    this.#saved = parts.database.loadedIndex;
  }

  /** Call it periodically. It starts a save if one is due. */
  poll(): void {
    if (this.#isStopped || this.#saving !== undefined || !this.#isDue()) return;
    this.#saving = this.#save().finally(() => (this.#saving = undefined));
  }

  /** Abandons a save in flight, and starts none until `resume`. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#saving;
  }

  /** Call it when a snapshot has replaced the database, and with it the file. */
  resume(): void {
    this.#saved = undefined;
    this.#isStopped = false;
  }

  #isDue(): boolean {
    const { machine, clock } = this.#parts;
    const { sizeBytes, compactRevision, isCompacting } = machine.state.mvcc;
    if (isCompacting || clock.monotonicMs() < this.#retryAtMs) return false;
    const savedBytes = this.#saved?.compactRevision === compactRevision ? this.#saved.sizeBytes : 0;
    return sizeBytes - savedBytes >= Math.max(this.#parts.unsavedBytesMin, unsavedShareMin * sizeBytes);
  }

  async #save(): Promise<void> {
    const { database, clock, logger } = this.#parts;
    const { compactRevision } = this.#parts.machine.state.mvcc;
    try {
      const path = indexFilePath(database.level.directory);
      const pause = database.background.begin();
      this.#saved = await writeIndexFile(this.#platform, path, (add) => this.#produce(compactRevision, add, pause));
    } catch (error) {
      if (error instanceof Overtaken) return;
      this.#retryAtMs = clock.monotonicMs() + retryAfterMs;
      logger.warn({ error: String(error) }, "cannot save the key index; the next start reads all rows");
    }
  }

  /** @throws Overtaken if a compaction has begun since `compactRevision`, or the saver was stopped */
  async #produce(
    compactRevision: number,
    add: (chunk: Uint8Array) => Promise<void>,
    pause: Pause,
  ): Promise<IndexSummary> {
    const { machine, flusher, database } = this.#parts;
    const { mvcc, lessor } = machine.state;
    const requireCurrent = (): void => {
      if (this.#isStopped || database.isSuspect || mvcc.compactRevision !== compactRevision) throw new Overtaken();
    };
    requireCurrent();
    const chunks = mvcc.indexChunks((key) => lessor.leaseOf(key));
    let step = chunks.next();
    for (; step.done !== true; step = chunks.next()) {
      await add(step.value);
      await pause();
      requireCurrent();
    }
    // A revocation in flight has detached its keys, and has not deleted them yet.
    await machine.idle();
    const appliedIndex = machine.position.index;
    await flusher.flush();
    requireCurrent();
    return { ...step.value, compactRevision, appliedIndex };
  }
}
