// Follows this member's changes and writes them to its directory as segments. It never delays a write: when the
// directory is slow, changes wait in a bounded buffer, then in the store's history, and after a compaction they are a gap.
import { equalBytes, messageOf, type Timer, utf8 } from "@triarch/base";
import type { Event } from "@triarch/etcd-proto";
import { BackupError } from "../io/errors.ts";
import { cipherOf } from "../io/protection.ts";
import { containedSegments, totalBytes } from "../catalog/catalog.ts";
import { segmentName } from "../catalog/names.ts";
import { ChangeBuffer, mergeBatches, type ChangeBatch } from "../format/change-buffer.ts";
import { digestOf } from "../format/change-sum.ts";
import { encodeSegment } from "../format/segment.ts";
import { snapshotScheduleKey } from "../policy/records.ts";
import type { ChangeWatch } from "./backup-store.ts";
import type { ChainStart } from "./chain-start.ts";
import type { SeriesContext } from "./series.ts";

/** The changes of one operation, such as a rollout's first writes, go into one segment. */
const gatherMs = 100;
const retryMs = 2_000;
/** Larger segments are worth a file each. */
const mergeBytesMax = 2 * 1024 * 1024;
const mergeCountMin = 10;
const policyKey = utf8(snapshotScheduleKey);

export interface RecorderEvents {
  /** The directory's catalog has changed. */
  readonly onWritten: () => void;
  readonly onPolicyChange: () => void;
}

export class Recorder {
  /** Why the last write failed, until one succeeds. */
  error: string | undefined;
  /** The next change has been compacted, so this recorder takes no more. */
  isOvertaken = false;
  readonly #context: SeriesContext;
  readonly #events: RecorderEvents;
  readonly #buffer: ChangeBuffer;
  #watch: ChangeWatch | undefined;
  /** Cut, but not written yet. */
  #batch: ChangeBatch | undefined;
  /** The segments since the last merge. */
  #recent: ChangeBatch[] = [];
  #writtenRevision: number;
  #checkpoint = { revision: 0, atMs: 0 };
  #waitingSinceMs: number | undefined;
  #nextCutMs = 0;
  #timer: Timer | undefined;
  #writing: Promise<void> | undefined;

  constructor(context: SeriesContext, start: ChainStart, events: RecorderEvents) {
    this.#context = context;
    this.#events = events;
    const { store, clock, lineage } = context;
    this.#checkpoint.atMs = clock.monotonicMs();
    this.#buffer = new ChangeBuffer(start, (id) => store.leaseTtlSeconds(id));
    this.#writtenRevision = start.revision;
    lineage?.follow(() => this.#buffer.position);
    this.#watch = store.watch(start.revision + 1, {
      onEvents: (changes) => this.#take(changes),
      onCompacted: () => (this.isOvertaken = true),
    });
  }

  /** No revision up to this one will still be written. */
  get writtenRevision(): number {
    return this.#writtenRevision;
  }

  /** The monotonic time of the oldest change that is not written, Leases and Events aside. */
  get waitingSinceMs(): number | undefined {
    return this.#waitingSinceMs;
  }

  /** Also writes the quiet changes, so that the segments reach a snapshot that has just been taken. */
  flush(): void {
    this.#buffer.releaseQuiet();
    this.#schedule();
  }

  tick(): void {
    const { clock, limits, lineage } = this.#context;
    lineage?.tick();
    if (clock.monotonicMs() - this.#checkpoint.atMs < limits.checkpointIntervalMs) return;
    if (this.#timer === undefined && this.#writing === undefined) this.#run(() => this.#writeCheckpoint());
  }

  /** Takes no more changes from the moment of the call, and writes those that it has. */
  async close(): Promise<void> {
    this.#watch?.close();
    this.#watch = undefined;
    this.#timer?.cancel();
    await this.#writing;
    try {
      if (this.#batch !== undefined) await this.#writeSegment();
      await this.#writeSegment();
      await this.#writeCheckpoint();
    } catch (error) {
      this.#context.logger.warn({ error: messageOf(error) }, "the last changes are archived at the next start");
    }
  }

  #take(events: readonly Event[]): boolean {
    const { clock, limits } = this.#context;
    if (this.#buffer.readyBytes > limits.bufferBytesMax) return false;
    this.#buffer.add(events, clock.nowMs());
    this.#schedule();
    if (events.some(({ kv }) => kv !== undefined && equalBytes(kv.key, policyKey)))
      queueMicrotask(this.#events.onPolicyChange);
    return true;
  }

  #schedule(): void {
    const { clock, timers } = this.#context;
    if (this.#batch === undefined && this.#buffer.readyBytes === 0) return;
    this.#waitingSinceMs ??= clock.monotonicMs();
    if (this.#timer !== undefined || this.#writing !== undefined || this.#watch === undefined) return;
    this.#timer = timers.after(Math.max(gatherMs, this.#nextCutMs - clock.monotonicMs()), () => {
      this.#timer = undefined;
      this.#run(() => this.#writeSegment().then(() => this.#merge()));
    });
  }

  #run(write: () => Promise<void>): void {
    const { clock, limits, logger } = this.#context;
    this.#nextCutMs = clock.monotonicMs() + limits.cutIntervalMs;
    this.#writing = write()
      .then(
        () => (this.error = undefined),
        (error: unknown) => {
          if (this.error === undefined) logger.error({ error: messageOf(error) }, "changes cannot be archived");
          this.error = messageOf(error);
          this.#nextCutMs = clock.monotonicMs() + retryMs;
        },
      )
      .then(() => {
        this.#writing = undefined;
        this.#schedule();
      });
  }

  async #writeSegment(): Promise<void> {
    const { directory, clock, limits, series } = this.#context;
    const cutAtMs = clock.monotonicMs();
    const batch = (this.#batch ??= this.#buffer.cut());
    if (batch === undefined) return;
    this.#watch?.resume();
    // Retention keeps the total at half of this, but only while snapshots succeed.
    if (totalBytes(directory.catalog.segments(series)) > 2 * limits.segmentBytesMax)
      throw new BackupError(
        `the changes in ${directory.path} have reached their limit, because nothing is being pruned`,
      );
    await directory.writeSegment(...(await this.#encode(batch)));
    this.#batch = undefined;
    this.#recent.push(batch);
    this.#writtenRevision = batch.lastRevision;
    this.#waitingSinceMs = this.#buffer.readyBytes > 0 ? cutAtMs : undefined;
    this.#events.onWritten();
  }

  /** Replaces many small segments with one, which bounds the number of files and the time to replay them. */
  async #merge(): Promise<void> {
    const { directory, limits, series } = this.#context;
    const [first, ...others] = this.#recent;
    const count = this.#recent.length;
    if (first === undefined || (count < limits.mergeCount && totalSize(this.#recent) < mergeBytesMax)) return;
    this.#recent = [];
    if (count < Math.min(mergeCountMin, limits.mergeCount)) return;
    await directory.writeSegment(...(await this.#encode(mergeBatches([first, ...others]))));
    if (this.#context.isCurrent())
      await directory.remove(containedSegments(directory.catalog.segments(series)).map(({ name }) => name));
    this.#events.onWritten();
  }

  async #writeCheckpoint(): Promise<void> {
    const batch = this.#buffer.peekQuiet();
    this.#checkpoint.atMs = this.#context.clock.monotonicMs();
    if (batch === undefined || batch.lastRevision === this.#checkpoint.revision) return;
    await this.#context.directory.writeCheckpoint(...(await this.#encode(batch)));
    this.#checkpoint.revision = batch.lastRevision;
  }

  async #encode(batch: ChangeBatch): Promise<[name: string, content: Uint8Array]> {
    const { series, schedule, transfers } = this.#context;
    const { recipients, keyFile } = schedule;
    const digests = batch.sums && { previous: digestOf(batch.sums.before), digest: digestOf(batch.sums.after) };
    const segment = { ...batch, ...digests, series, cipher: cipherOf(schedule) };
    const plain = await encodeSegment(segment, batch.records);
    const content = segment.cipher ? await transfers.call("encrypt", plain, { recipients, keyFile }) : plain;
    return [segmentName(segment), content];
  }
}

function totalSize(batches: readonly ChangeBatch[]): number {
  return batches.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}
