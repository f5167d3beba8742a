// One member's backups under one policy: the recorder, the snapshots, the directory's retention, and on the leader the
// uploads. It reports the state of each destination to the store.
import { cipherOf } from "@triarch/backup";
import { totalBytes } from "../catalog/catalog.ts";
import { obsoleteFiles } from "../catalog/upload-plan.ts";
import { backupKeys, type DestinationRecord } from "../policy/records.ts";
import { leads } from "./backup-store.ts";
import { Recorder } from "./recorder.ts";
import type { SeriesContext } from "./series.ts";
import { Snapshotter } from "./snapshotter.ts";
import { Uploader } from "./uploader.ts";

/** An error is reported once it has lasted this long, so that one lost connection causes no alert. */
const reportAfterMs = 3_000;

export class Session {
  readonly #context: SeriesContext;
  readonly #recorder: Recorder | undefined;
  readonly #snapshotter: Snapshotter;
  readonly #failingSince = new Map<string, { readonly atMs: number; readonly monotonicMs: number }>();
  #uploader: Uploader | undefined;
  /** Derived from the directory's catalog; undefined after a change. */
  #needsSnapshot: boolean | undefined;
  #restorableFromMs: number | undefined;

  /** @param context its directory has been listed */
  constructor(context: SeriesContext, onPolicyChange: () => void) {
    this.#context = context;
    this.#restorableFromMs = context.directory.catalog.restorableFromMs(context.series);
    const onWritten = (): void => {
      this.#needsSnapshot = undefined;
      this.#uploader?.segmentsChanged();
    };
    this.#recorder = context.continuous.directory ? new Recorder(context, { onWritten, onPolicyChange }) : undefined;
    this.#snapshotter = new Snapshotter(context, {
      isNeeded: () => (this.#needsSnapshot ??= this.#isChainUnfit()) || this.#uploader?.needsSnapshot === true,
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

  get isFailing(): boolean {
    return this.#failingSince.size > 0;
  }

  tick(): void {
    const { store, schedule, directory, transfers } = this.#context;
    if (leads(store) && schedule.s3 !== undefined) {
      const onSnapshotUploaded = (name: string): void => this.#snapshotter.uploaded(name);
      this.#uploader ??= new Uploader(this.#context, schedule.s3, { onSnapshotUploaded });
      const { restorableFromMs, error } = this.#uploader;
      this.#report(backupKeys.bucket, { location: schedule.s3.url, restorableFromMs, error });
    } else {
      this.#uploader?.close();
      this.#uploader = undefined;
      this.#failingSince.delete(backupKeys.bucket);
    }
    this.#recorder?.tick();
    this.#snapshotter.tick();
    if (this.#recorder !== undefined) {
      // The leader's failed snapshot has a record of its own.
      const error = this.#recorder.error ?? (leads(store) ? undefined : this.#snapshotter.error);
      const state = { location: directory.path, restorableFromMs: this.#restorableFromMs, error };
      this.#report(backupKeys.directory(store.member), state);
    }
    if (!this.#needsThread()) void transfers.release();
  }

  /** Takes no more changes from the moment of the call. */
  async close(): Promise<void> {
    this.#uploader?.close();
    const cancelled = this.#snapshotter.close();
    await this.#recorder?.close();
    await this.#context.transfers.close();
    await cancelled;
  }

  #needsThread(): boolean {
    const { schedule, continuous } = this.#context;
    if (this.#snapshotter.isBusy || (continuous.directory && cipherOf(schedule) !== undefined)) return true;
    return this.#uploader !== undefined && (continuous.bucket || this.#uploader.isBusy);
  }

  /** The changes have no snapshot to start from, do not connect to it, or would take too long to replay. */
  #isChainUnfit(): boolean {
    const { directory, series, limits } = this.#context;
    if (this.#recorder === undefined) return false;
    const [base] = directory.catalog.snapshots(series);
    if (base === undefined || directory.catalog.reach(base).revision < this.#recorder.writtenRevision) return true;
    const since = directory.catalog.segments(series).filter(({ firstRevision }) => firstRevision > base.revision);
    return totalBytes(since) > Math.max(limits.chainBytesMax, base.sizeBytes);
  }

  async #afterSnapshot(name: string): Promise<void> {
    const { directory, schedule, series, clock, limits, installation, logger } = this.#context;
    this.#recorder?.flush();
    this.#needsSnapshot = undefined;
    const isPrivate = directory.path === installation?.directory;
    const backlogBytesMax = this.#context.continuous.bucket ? limits.backlogBytesMax : 0;
    const scope = { series, nowMs: clock.nowMs(), isPrivate, backlogBytesMax, segmentBytesMax: limits.segmentBytesMax };
    // Files that were deleted by hand must not count as kept.
    await directory.reload();
    const obsolete = obsoleteFiles(directory.catalog, schedule, scope);
    await directory.remove(obsolete);
    if (obsolete.length > 0) logger.info({ files: obsolete.length }, "deleted expired backups");
    this.#restorableFromMs = directory.catalog.restorableFromMs(series);
    await this.#uploader?.upload(name);
  }

  #report(key: string, state: Pick<DestinationRecord, "location" | "restorableFromMs" | "error">): void {
    const { clock, records, series, store, logger } = this.#context;
    const now = { atMs: clock.nowMs(), monotonicMs: clock.monotonicMs() };
    if (state.error === undefined) this.#failingSince.delete(key);
    else if (!this.#failingSince.has(key)) this.#failingSince.set(key, now);
    const since = this.#failingSince.get(key);
    const isUnknown = state.error === undefined && state.restorableFromMs === undefined;
    if (isUnknown || (since !== undefined && now.monotonicMs - since.monotonicMs < reportAfterMs)) return;
    const previous = records.get<DestinationRecord>(key);
    if (state.error !== previous?.error) logger.warn(state, state.error ? "backups are failing" : "backups work again");
    const record: DestinationRecord = { series, member: store.member, ...state, failingSinceMs: since?.atMs };
    records.set(key, record);
  }
}
