// One member's backups under one policy: the recorder, the snapshots, the recovery files, and on the leader the
// uploads. It reports the state of each destination to the store.
import { basename } from "node:path";
import type { Platform } from "@triarch/platform";
import { cipherOf } from "../io/protection.ts";
import { totalBytes } from "../catalog/catalog.ts";
import { backupKeys, lastSnapshotKey, type DestinationRecord, type LastSnapshot } from "../policy/records.ts";
import { leads } from "./backup-store.ts";
import { findChainStart, type ChainStart } from "./chain-start.ts";
import { DestinationWatch } from "./destination-watch.ts";
import { DirectoryAudit } from "./directory-audit.ts";
import { Recorder } from "./recorder.ts";
import { RecoveryWriter } from "./recovery-writer.ts";
import type { SeriesContext } from "./series.ts";
import { Snapshotter } from "./snapshotter.ts";
import { Uploader } from "./uploader.ts";

/** An error is reported once it has lasted this long, so that one lost connection causes no alert. */
const reportAfterMs = 3_000;

/** "broken": the changes have no snapshot to start from. "long": they would take too long to replay. */
type ChainState = "whole" | "broken" | "long";
type DestinationState = Omit<DestinationRecord, "series" | "member" | "failingSinceMs">;

export class Session {
  readonly #context: SeriesContext;
  readonly #watch: DestinationWatch;
  readonly #recorder: Recorder | undefined;
  readonly #snapshotter: Snapshotter;
  readonly #recovery: RecoveryWriter;
  readonly #audit: DirectoryAudit;
  readonly #failingSince = new Map<string, { readonly atMs: number; readonly monotonicMs: number }>();
  #uploader: Uploader | undefined;
  /** Derived from the directory's catalog; undefined after a change. */
  #chain: ChainState | undefined;

  /**
   * @param context its directory has been listed
   * @param options `hasGap`: the previous session was overtaken by a compaction
   * @throws if the directory must not be continued, or the store has no quorum to prove that it may
   */
  static async open(
    platform: Platform,
    context: SeriesContext,
    { hasGap, onPolicyChange }: { readonly hasGap: boolean; readonly onPolicyChange: () => void },
  ): Promise<Session> {
    const { directory, continuous } = context;
    const watch = new DestinationWatch(context, {
      location: directory.path,
      catalog: directory.catalog,
      write: (name, content) => directory.writeHistoryFile(name, content),
      remove: (names) => directory.remove(names),
    });
    const ancestry = await watch.open();
    const start = continuous.directory
      ? await findChainStart(context, watch, hasGap ? "unknown" : ancestry)
      : undefined;
    await watch.review();
    return new Session(platform, context, { watch, start }, onPolicyChange);
  }

  private constructor(
    platform: Platform,
    context: SeriesContext,
    { watch, start }: { readonly watch: DestinationWatch; readonly start: ChainStart | undefined },
    onPolicyChange: () => void,
  ) {
    this.#context = context;
    this.#watch = watch;
    this.#audit = new DirectoryAudit(context, watch, () => (this.#chain = undefined));
    this.#recovery = new RecoveryWriter(platform, context, () => this.#uploader?.recoveryFilesChanged());
    const onWritten = (): void => {
      this.#chain = undefined;
      this.#uploader?.segmentsChanged();
    };
    this.#recorder = start && new Recorder(context, start, { onWritten, onPolicyChange });
    this.#snapshotter = new Snapshotter(platform, context, {
      isNeeded: () => this.#chainState() !== "whole" || this.#uploader?.needsSnapshot === true,
      onTaken: (name) => this.#afterSnapshot(name),
    });
  }

  /** The age of the oldest change that has not reached every destination. Undefined if changes are not archived. */
  get lagMs(): number | undefined {
    const { clock } = this.#context;
    if (this.#recorder === undefined) return undefined;
    const unwrittenMs = clock.monotonicMs() - (this.#recorder.waitingSinceMs ?? Infinity);
    return Math.max(0, unwrittenMs, clock.nowMs() - (this.#uploader?.waitingSinceMs ?? Infinity));
  }

  /** Changes were compacted before they were archived, so the session must be replaced. */
  get isOvertaken(): boolean {
    return this.#recorder?.isOvertaken === true;
  }

  get isFailing(): boolean {
    return this.#failingSince.size > 0;
  }

  tick(): void {
    this.#tickBucket();
    this.#recovery.tick();
    this.#recorder?.tick();
    this.#audit.tick();
    // A snapshot that fails for want of the directory would be retried only a minute after its return.
    if (this.#audit.error === undefined) this.#snapshotter.tick();
    this.#report(backupKeys.directory(this.#context.store.member), this.#directoryState());
    if (!this.#needsThread()) void this.#context.transfers.release();
  }

  /** Takes no more changes from the moment of the call. */
  async close(): Promise<void> {
    this.#uploader?.close();
    const cancelled = this.#snapshotter.close();
    await Promise.all([this.#recorder?.close(), this.#recovery.close()]);
    await this.#context.transfers.close();
    await cancelled;
  }

  #tickBucket(): void {
    const { store, schedule } = this.#context;
    if (!leads(store) || schedule.s3 === undefined) {
      this.#uploader?.close();
      this.#uploader = undefined;
      this.#failingSince.delete(backupKeys.bucket);
      return;
    }
    if (this.#uploader === undefined) {
      this.#recovery.renew();
      this.#uploader = new Uploader(this.#context, schedule.s3, {
        onSnapshotUploaded: (name) => this.#snapshotter.uploaded(name),
        recoveryFiles: () => this.#recovery.files,
      });
    }
    const { state } = this.#uploader;
    // The bucket gets everything through the directory.
    const isFed = this.#recorder?.error === undefined && this.#recovery.error === undefined;
    if (state !== undefined) this.#report(backupKeys.bucket, isFed ? state : { ...state, restorableFromMs: undefined });
  }

  #directoryState(): DestinationState {
    const { store, directory } = this.#context;
    // The leader's failed snapshot has a record of its own.
    const snapshotError = leads(store) ? undefined : this.#snapshotter.error;
    const error = this.#audit.error ?? this.#recorder?.error ?? this.#recovery.error ?? snapshotError;
    const hasKeys = this.#recovery.files?.every(({ name }) => directory.catalog.has(name)) === true;
    const isRestorable = this.#recorder?.isOvertaken === false && this.#chainState() !== "broken" && hasKeys;
    const restorableFromMs = isRestorable ? this.#audit.restorableFromMs : undefined;
    return { location: directory.path, restorableFromMs, error, ...this.#watch.neighbours };
  }

  #needsThread(): boolean {
    const { schedule, continuous } = this.#context;
    const encryptsChanges = continuous.directory && cipherOf(schedule) !== undefined;
    return this.#snapshotter.isBusy || encryptsChanges || this.#uploader !== undefined;
  }

  #chainState(): ChainState {
    if (this.#recorder === undefined) return this.#isLastSnapshotLost() ? "broken" : "whole";
    this.#chain ??= this.#inspectChain(this.#recorder);
    return this.#chain;
  }

  #inspectChain({ writtenRevision }: Recorder): ChainState {
    const { directory, series, limits } = this.#context;
    const [base] = directory.catalog.snapshots(series);
    if (base === undefined || directory.catalog.reach(base).revision < writtenRevision) return "broken";
    const since = directory.catalog.segments(series).filter(({ firstRevision }) => firstRevision > base.revision);
    return totalBytes(since) > Math.max(limits.chainBytesMax, base.sizeBytes) ? "long" : "whole";
  }

  #isLastSnapshotLost(): boolean {
    const { directory, records, store } = this.#context;
    const last = records.get<LastSnapshot>(lastSnapshotKey);
    return last?.member === store.member && last.file !== undefined && !directory.catalog.has(basename(last.file));
  }

  async #afterSnapshot(name: string): Promise<void> {
    this.#recorder?.flush();
    this.#chain = undefined;
    await this.#audit.prune();
    await this.#uploader?.upload(name);
  }

  #report(key: string, state: DestinationState): void {
    const { clock, records, series, store, logger } = this.#context;
    const now = { atMs: clock.nowMs(), monotonicMs: clock.monotonicMs() };
    if (state.error === undefined) this.#failingSince.delete(key);
    else if (!this.#failingSince.has(key)) this.#failingSince.set(key, now);
    const since = this.#failingSince.get(key);
    const previous = records.get<DestinationRecord>(key);
    const { error, restorableFromMs, runningHistories, otherHistories } = state;
    const isEmpty = (previous ?? error ?? restorableFromMs ?? runningHistories ?? otherHistories) === undefined;
    if (isEmpty || (since !== undefined && now.monotonicMs - since.monotonicMs < reportAfterMs)) return;
    if (state.error !== previous?.error) logger.warn(state, state.error ? "backups are failing" : "backups work again");
    const record: DestinationRecord = { series, member: store.member, ...state, failingSinceMs: since?.atMs };
    records.set(key, record);
  }
}
