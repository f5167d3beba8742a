// Copies the leader's directory to the bucket. Segments, snapshots and deletions have a lane each, so that neither a large
// snapshot nor a clean-up delays the newest changes.
import { join } from "node:path";
import { BackupError, type S3Location } from "@triarch/backup";
import { Catalog, chainAfter, tipOf } from "../catalog/catalog.ts";
import { obsoleteFiles, planSegmentUploads, planSnapshotUploads } from "../catalog/upload-plan.ts";
import { backupKeys, type GapRecord } from "../policy/records.ts";
import type { SeriesContext } from "./series.ts";
import { UploadLane } from "./upload-lane.ts";

export interface UploaderEvents {
  readonly onSnapshotUploaded: (name: string) => void;
}

export class Uploader {
  /** The bucket's chain can continue only from a new snapshot. */
  needsSnapshot = false;
  /** As of the last upload or deletion of a snapshot. */
  restorableFromMs: number | undefined;
  readonly #context: SeriesContext;
  readonly #location: S3Location;
  readonly #events: UploaderEvents;
  readonly #lanes: Readonly<Record<"segments" | "snapshots" | "deletions", UploadLane>>;
  /** Kept current by this member's own requests, and listed again after a failure and with each snapshot. */
  #remote: Promise<Catalog> | undefined;
  #uploadedRevision: number | undefined;
  /** The chain's base, and this member's last scheduled snapshot. */
  #required: { base?: string; scheduled?: string } = {};
  #isClosed = false;

  constructor(context: SeriesContext, location: S3Location, events: UploaderEvents) {
    this.#context = context;
    this.#location = location;
    this.#events = events;
    const lane = (task: (remote: Catalog) => Promise<void>, retryMsMax: number): UploadLane =>
      new UploadLane(() => this.#withListing(task), context.timers, retryMsMax);
    this.#lanes = {
      segments: lane((remote) => this.#uploadSegments(remote), 4_000),
      snapshots: lane((remote) => this.#uploadSnapshots(remote), 30_000),
      deletions: lane((remote) => this.#delete(remote), 300_000),
    };
    this.segmentsChanged();
    this.#lanes.snapshots.request();
  }

  get error(): string | undefined {
    const { segments, snapshots, deletions } = this.#lanes;
    return segments.error ?? snapshots.error ?? deletions.error;
  }

  get isBusy(): boolean {
    return Object.values(this.#lanes).some((lane) => lane.isBusy);
  }

  /** The wall-clock time of the oldest segment that waits for its upload. */
  get waitingSinceMs(): number | undefined {
    const { directory, series, continuous } = this.#context;
    if (!continuous.bucket) return undefined;
    const segments = directory.catalog.segments(series);
    const revision = this.#uploadedRevision ?? directory.catalog.snapshots(series)[0]?.revision ?? 0;
    return (chainAfter(segments, revision)[0] ?? segments.find(({ lastRevision }) => lastRevision > revision))?.atMs;
  }

  segmentsChanged(): void {
    if (this.#context.continuous.bucket) this.#lanes.segments.request();
  }

  /** Uploads a new snapshot and applies the retention. @throws BackupError; the upload is then retried */
  async upload(name: string): Promise<void> {
    const { snapshots, deletions } = this.#lanes;
    this.#required.scheduled = name;
    this.#remote = undefined;
    this.needsSnapshot = false;
    this.segmentsChanged();
    await snapshots.runNow();
    if (snapshots.error !== undefined) throw new BackupError(snapshots.error);
    await deletions.runNow();
  }

  /** A request in flight may still complete, which is harmless. */
  close(): void {
    this.#isClosed = true;
    for (const lane of Object.values(this.#lanes)) lane.close();
  }

  async #withListing(task: (remote: Catalog) => Promise<void>): Promise<void> {
    const listing = (this.#remote ??= this.#context.transfers
      .call("list", this.#location)
      .then((files) => new Catalog(files)));
    try {
      await task(await listing);
    } catch (error) {
      if (this.#remote === listing) this.#remote = undefined;
      throw error;
    }
  }

  async #uploadSegments(remote: Catalog): Promise<void> {
    const { directory, series, limits, transfers, records } = this.#context;
    this.#uploadedRevision = tipOf(remote.segments(series))?.revision;
    const { segments, gap, base } = planSegmentUploads(
      { local: directory.catalog, remote, series },
      limits.backlogBytesMax,
    );
    this.needsSnapshot = base === "new";
    if (typeof base === "object") {
      this.#required.base = base.name;
      this.#lanes.snapshots.request();
    }
    if (gap !== undefined) {
      const { after, until } = gap;
      const record: GapRecord = {
        location: this.#location.url,
        afterRevision: after.revision,
        fromMs: after.atMs,
        untilMs: until.atMs,
      };
      records.set(backupKeys.gap, record);
    }
    for (const segment of segments) {
      if (this.#isClosed) return;
      if (!(await transfers.call("uploadSegment", this.#location, segment.name, join(directory.path, segment.name)))) {
        directory.catalog.remove(segment.name);
        return this.#lanes.segments.request();
      }
      remote.add(segment);
      if (segment.lastRevision <= (this.#uploadedRevision ?? 0)) this.#lanes.deletions.request();
      this.#uploadedRevision = Math.max(segment.lastRevision, this.#uploadedRevision ?? 0);
    }
  }

  async #uploadSnapshots(remote: Catalog): Promise<void> {
    const { directory, series, schedule, clock, transfers } = this.#context;
    const wanted = { schedule, nowMs: clock.nowMs(), required: Object.values(this.#required) };
    for (const snapshot of planSnapshotUploads({ local: directory.catalog, remote, series }, wanted)) {
      if (this.#isClosed) return;
      const file = join(directory.path, snapshot.name);
      await transfers.call("uploadSnapshot", this.#location, snapshot.name, file).catch(async (error: unknown) => {
        await directory.forgetIfMissing(snapshot.name);
        throw error;
      });
      remote.add(snapshot);
      (await this.#remote?.catch(() => undefined))?.add(snapshot);
      this.#events.onSnapshotUploaded(snapshot.name);
    }
    this.#lanes.deletions.request();
  }

  async #delete(remote: Catalog): Promise<void> {
    const { schedule, series, clock, transfers } = this.#context;
    for (const name of obsoleteFiles(remote, schedule, { series, nowMs: clock.nowMs() })) {
      if (this.#isClosed) return;
      await transfers.call("remove", this.#location, name);
      remote.remove(name);
    }
    this.restorableFromMs = remote.restorableFromMs(series);
  }
}
