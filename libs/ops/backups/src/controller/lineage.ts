// Proves that a state in the archive is an ancestor of this member's store, or that it is not.
//
// The store keeps a recent sum of its own changes, the anchor. It goes back in time together with the store, so the
// anchor and the store's history give the true sum at every revision that has not been compacted.
import { messageOf, toByteString } from "@triarch/base";
import { KeyValue } from "@triarch/etcd-proto";
import { isQuietKey } from "../format/change-buffer.ts";
import { digestOf, isChangeSum, RunningSum, type ChangeSum, type SumPoint } from "../format/change-sum.ts";
import { backupKeys, decodeRecord, encodeRecord, type AnchorRecord, type ArchivedState } from "../policy/records.ts";
import { leads, type BackupOptions } from "./backup-store.ts";

/** "unknown": the changes that would tell have been compacted, or the file has no digest. */
export type Ancestry = "ancestor" | "diverged" | "unknown";

/** It bounds the changes that a new leader reads again, and the time in which a compaction can pass the anchor. */
const anchorIntervalMs = 10_000;
/** A follower writes the anchor only if the leader does not, for example because its directory is missing. */
const followerIntervals = 3;
const scanMsMax = 60_000;

export class QuorumError extends Error {
  override readonly name = "QuorumError";
}

export class Lineage {
  readonly #options: BackupOptions;
  readonly #history: string;
  /** The recorder's, which is newer than the anchor. */
  #position: (() => SumPoint | undefined) | undefined;
  #anchored = { modRevision: 0, sinceMs: 0 };
  #isAnchoring = false;

  constructor(options: BackupOptions, history: string) {
    this.#options = options;
    this.#history = history;
  }

  follow(position: () => SumPoint | undefined): void {
    this.#position = position;
  }

  /** Waits until this member has applied every committed change. @throws QuorumError */
  async catchUp(): Promise<void> {
    await this.#options.store.readBarrier().catch((cause: unknown) => {
      throw new QuorumError(`the backups cannot be compared with the store: ${messageOf(cause)}`, { cause });
    });
  }

  /** Call `catchUp` after the listing that found the state, and before this. */
  async ancestryOf({ revision, digest }: ArchivedState): Promise<Ancestry> {
    if (revision > this.#options.store.revision()) return "diverged";
    const sum = digest === undefined ? undefined : await this.sumAt(revision);
    if (sum === undefined) return "unknown";
    return digestOf(sum) === digest ? "ancestor" : "diverged";
  }

  /** @param revision one that this member has applied. @returns undefined if a compaction hides it */
  async sumAt(revision: number): Promise<ChangeSum | undefined> {
    const known = [this.#position?.(), this.#anchor()].filter((point) => point !== undefined);
    const distance = (point: SumPoint): number => Math.abs(point.revision - revision);
    for (const point of known.sort((left, right) => distance(left) - distance(right))) {
      const sum = await this.#move(point, revision);
      if (sum !== undefined) return sum;
    }
    return undefined;
  }

  /** Keeps the anchor ahead of compaction. */
  tick(): void {
    const { store, clock, limits, logger } = this.#options;
    const [position, nowMs] = [this.#position?.(), clock.monotonicMs()];
    const modRevision = store.read(backupKeys.anchor)?.modRevision ?? 0;
    if (modRevision !== this.#anchored.modRevision) this.#anchored = { modRevision, sinceMs: nowMs };
    const intervalMs = Math.min(anchorIntervalMs, limits.checkpointIntervalMs);
    const waitMs = leads(store) ? intervalMs : followerIntervals * anchorIntervalMs;
    // The anchor's own write needs no new anchor, so an idle store stays idle.
    if (position === undefined || position.revision <= modRevision) return;
    if (this.#isAnchoring || nowMs - this.#anchored.sinceMs < waitMs || this.#anchor() === undefined) return;
    const record: AnchorRecord = { history: this.#history, ...position };
    this.#isAnchoring = true;
    store
      .write(new Map([[backupKeys.anchor, encodeRecord(record)]]), new Map([[backupKeys.anchor, modRevision]]))
      .catch((error: unknown) => {
        this.#anchored = { modRevision, sinceMs: clock.monotonicMs() };
        logger.debug({ error: messageOf(error) }, "the anchor of the backups was not stored");
      })
      .finally(() => (this.#isAnchoring = false));
  }

  #anchor(): SumPoint | undefined {
    const row = this.#options.store.read(backupKeys.anchor);
    const record = decodeRecord<AnchorRecord>(row?.value);
    if (row === undefined || record?.history !== this.#history || !isChangeSum(record.sum)) return undefined;
    return { revision: record.revision ?? row.modRevision, sum: record.sum };
  }

  /** Cost: O(changes between the two revisions). */
  async #move(from: SumPoint, revision: number): Promise<ChangeSum | undefined> {
    if (from.revision === revision) return from.sum;
    const { store, timers } = this.#options;
    const [low, high] = [Math.min(from.revision, revision), Math.max(from.revision, revision)];
    const running = new RunningSum(from.sum);
    const result = Promise.withResolvers<ChangeSum | undefined>();
    const timer = timers.after(scanMsMax, () => result.resolve(undefined));
    const watch = store.watch(low + 1, {
      onEvents: (events) => {
        for (const { kv } of events)
          if (kv !== undefined && kv.modRevision <= high && !isQuietKey(toByteString(kv.key)))
            running.toggle(KeyValue.encode(kv));
        if ((events.at(-1)?.kv?.modRevision ?? 0) >= high) result.resolve(running.value);
        return true;
      },
      onCompacted: () => result.resolve(undefined),
    });
    try {
      return await result.promise;
    } finally {
      timer.cancel();
      watch.close();
    }
  }
}
