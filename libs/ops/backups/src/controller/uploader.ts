// Copies the leader's directory to the bucket. Each kind of work has a lane of its own, so that neither a large snapshot,
// nor a clean-up, nor a slow listing delays the newest changes and revocations.
import { join } from "node:path";
import type { Timer } from "@triarch/base";
import { BackupError } from "../io/errors.ts";
import type { S3Location } from "../io/s3-location.ts";
import { Catalog, chainAfter, stateOf, tipFile, tipOf, tipSegment, type StoredFile } from "../catalog/catalog.ts";
import { historiesFolder } from "../catalog/history-names.ts";
import { lostPeriod, neededAmongLost } from "../catalog/loss.ts";
import { planSegmentUploads, planSnapshotUploads } from "../catalog/upload-plan.ts";
import { backupKeys, type DestinationRecord, type GapRecord } from "../policy/records.ts";
import { AuditSchedule } from "./audit-schedule.ts";
import { BucketPruner } from "./bucket-pruner.ts";
import { DestinationWatch } from "./destination-watch.ts";
import { retentionScope, type SeriesContext } from "./series.ts";
import { UploadLane } from "./upload-lane.ts";

export interface UploaderEvents {
  readonly onSnapshotUploaded: (name: string) => void;
  /** The current ones in the directory; undefined until they have been written. */
  readonly recoveryFiles: () => readonly StoredFile[] | undefined;
}

type BucketState = Omit<DestinationRecord, "series" | "member" | "failingSinceMs">;
type LaneName = "segments" | "recovery" | "snapshots" | "audit" | "deletions";

const tickMs = 1_000;

export class Uploader {
  /** The bucket's chain can continue only from a new snapshot. */
  needsSnapshot = false;
  readonly #context: SeriesContext;
  readonly #location: S3Location;
  readonly #events: UploaderEvents;
  readonly #lanes: Readonly<Record<LaneName, UploadLane>>;
  readonly #pruner: BucketPruner;
  readonly #audits: AuditSchedule;
  readonly #timer: Timer;
  readonly #stop = new AbortController();
  /** Kept current by this member's own requests and by the audit. Only the first listing delays an upload. */
  #remote: Promise<Catalog> | undefined;
  #watch: DestinationWatch | undefined;
  /** Otherwise the next audit lists only the histories. */
  #isFullAuditDue = false;
  /** Another writer's files are in the catalog, and may not be this store's. */
  #hasUncheckedFiles = false;
  /** Undefined until the bucket has been listed. */
  #window: { readonly fromMs: number | undefined } | undefined;
  #uploadedRevision: number | undefined;
  /** The chain's base, and this member's last scheduled snapshot. */
  #required: { base?: string; scheduled?: string } = {};

  constructor(context: SeriesContext, location: S3Location, events: UploaderEvents) {
    this.#context = context;
    this.#location = location;
    this.#events = events;
    this.#pruner = new BucketPruner(context, location);
    const lane = (task: (remote: Catalog) => Promise<void>, retryMsMax: number): UploadLane =>
      new UploadLane(async () => task(await this.#catalog()), context.timers, retryMsMax);
    this.#lanes = {
      segments: lane((remote) => this.#uploadSegments(remote), 4_000),
      recovery: lane((remote) => this.#uploadRecoveryFiles(remote), 4_000),
      snapshots: lane((remote) => this.#uploadSnapshots(remote), 30_000),
      audit: lane((remote) => this.#audit(remote), 10_000),
      deletions: lane((remote) => this.#prune(remote), 300_000),
    };
    this.#audits = new AuditSchedule(context.limits, context.clock.monotonicMs());
    this.#timer = context.timers.every(context.limits.tickMs ?? tickMs, () => this.#requestAudit(this.#dueAudit()));
    this.#requestUploads();
  }

  /** Undefined while nothing is known. */
  get state(): BucketState | undefined {
    const error = Object.values(this.#lanes).find((lane) => lane.error !== undefined)?.error;
    if (error === undefined && this.#window === undefined) return undefined;
    return {
      location: this.#location.url,
      restorableFromMs: this.needsSnapshot ? undefined : this.#window?.fromMs,
      error,
      deniesDeletion: this.#pruner.isDenied || undefined,
      ...this.#watch?.neighbours,
    };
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

  recoveryFilesChanged(): void {
    this.#lanes.recovery.request();
  }

  /** Uploads a new snapshot and applies the retention. @throws BackupError; the upload is then retried */
  async upload(name: string): Promise<void> {
    const { audit, snapshots, deletions } = this.#lanes;
    // Files that were deleted by hand must not count as kept.
    this.#isFullAuditDue = true;
    await audit.runNow();
    this.#required.scheduled = name;
    if (this.needsSnapshot) this.#window = { fromMs: undefined };
    this.needsSnapshot = false;
    this.segmentsChanged();
    await snapshots.runNow();
    if (snapshots.error !== undefined) throw new BackupError(snapshots.error);
    await deletions.runNow();
  }

  /** A request in flight may still complete, which is harmless. */
  close(): void {
    this.#stop.abort();
    this.#timer.cancel();
    for (const lane of Object.values(this.#lanes)) lane.close();
  }

  #dueAudit(): "all" | "histories" | undefined {
    const { neighbours, hasOtherHistories: hasOthers = false } = this.#watch ?? {};
    const isOtherRunning = neighbours?.runningHistories !== undefined;
    return this.#audits.due(this.#context.clock.monotonicMs(), { hasOthers, isOtherRunning });
  }

  #requestAudit(scope: "all" | "histories" | undefined): void {
    // Otherwise a listing that takes longer than the interval would repeat for ever, and `upload` waits for it.
    if (scope === undefined || this.#lanes.audit.isBusy) return;
    this.#isFullAuditDue ||= scope === "all";
    this.#lanes.audit.request();
  }

  /** @param folder default: all */
  async #listFiles(folder?: string): Promise<readonly StoredFile[]> {
    const { transfers, clock } = this.#context;
    const atMs = clock.monotonicMs();
    const { files, requestCount } = await transfers.call("list", this.#location, folder);
    this.#audits.listed(folder === undefined ? "all" : "histories", atMs, requestCount);
    return files;
  }

  #catalog(): Promise<Catalog> {
    this.#remote ??= this.#open().catch((error: unknown) => {
      this.#remote = undefined;
      throw error;
    });
    return this.#remote;
  }

  /** Nothing is uploaded before the bucket's tip has proved to be an ancestor of the store. */
  async #open(): Promise<Catalog> {
    const { transfers, series, continuous } = this.#context;
    const location = this.#location;
    const catalog = new Catalog(await this.#listFiles());
    const watch = new DestinationWatch(this.#context, {
      location: location.url,
      catalog,
      write: async (name, content) => {
        this.#stop.signal.throwIfAborted();
        // First, so that a file whose response is lost does not count as another writer's.
        catalog.add({ name, sizeBytes: content.length });
        await transfers.call("put", location, name, content);
      },
      remove: async (names) => {
        for (const name of names) if (await transfers.call("remove", location, name)) catalog.remove(name);
      },
    });
    const ancestry = await watch.open();
    const tip = tipFile(catalog, series);
    if (continuous.bucket && tip !== undefined && ancestry !== "ancestor") watch.leave(tip);
    await watch.review();
    this.#watch = watch;
    return catalog;
  }

  #requestUploads(): void {
    this.segmentsChanged();
    this.#lanes.recovery.request();
    this.#lanes.snapshots.request();
  }

  /** @param folder default: all. @returns the files that the bucket has lost */
  async #list(remote: Catalog, folder?: string): Promise<StoredFile[]> {
    const known = remote.allFiles().filter(({ name }) => name.startsWith(folder ?? ""));
    const listed = await this.#listFiles(folder);
    // An upload whose response was lost has left a file that the directory has too.
    const appeared = remote.newIn(known, listed).filter(({ name }) => !this.#context.directory.catalog.has(name));
    const lost = remote.reconcile(known, listed, folder);
    this.#hasUncheckedFiles ||= appeared.length > 0;
    await this.#watch?.review(appeared);
    this.#hasUncheckedFiles = false;
    return lost;
  }

  /** What the bucket has lost is uploaded again if the directory has it, and is otherwise a gap. */
  async #audit(remote: Catalog): Promise<void> {
    const { directory, schedule, series, records, logger } = this.#context;
    if (!this.#isFullAuditDue) return void (await this.#list(remote, historiesFolder));
    const lost = await this.#list(remote);
    this.#isFullAuditDue = false;
    this.#assess(remote);
    const view = { catalog: remote, lost, schedule, scope: retentionScope(this.#context) };
    const needed = neededAmongLost(view);
    if (needed.length === 0) return;
    const location = this.#location.url;
    logger.warn({ location, files: needed.length, first: needed[0]?.name }, "backups are missing or truncated");
    const available = new Catalog(needed.filter(({ name }) => directory.catalog.has(name)));
    try {
      for (const snapshot of available.snapshots(series)) await this.#uploadSnapshot(remote, snapshot);
      for (const segment of available.segments(series)) await this.#put(remote, segment);
    } finally {
      const period = lostPeriod(view);
      if (period !== undefined) records.set(backupKeys.gap, { location, ...period } satisfies GapRecord);
      if (period !== undefined && !this.#context.continuous.bucket) this.needsSnapshot = true;
      this.#requestUploads();
    }
  }

  #assess(remote: Catalog): void {
    const { series, installation } = this.#context;
    const hasKeys = installation?.isServer !== true || remote.recoveryFiles(series).length > 0;
    this.#window = { fromMs: hasKeys ? remote.restorableFromMs(series) : undefined };
  }

  async #uploadRecoveryFiles(remote: Catalog): Promise<void> {
    for (const file of this.#events.recoveryFiles() ?? []) if (!remote.has(file.name)) await this.#put(remote, file);
    this.#lanes.deletions.request();
  }

  async #uploadSegments(remote: Catalog): Promise<void> {
    const { directory, series, limits, records } = this.#context;
    this.#uploadedRevision = tipOf(remote.segments(series))?.revision;
    const { segments, gap, base } = planSegmentUploads(
      { local: directory.catalog, remote, series },
      limits.backlogBytesMax,
    );
    this.needsSnapshot = base === "new";
    if (typeof base === "object") {
      this.#required.base = base.name;
      this.#window = { fromMs: undefined };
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
      const isUploaded = await this.#put(remote, segment).catch((error: unknown) => {
        this.#recordTip(remote);
        throw error;
      });
      if (!isUploaded) return this.#lanes.segments.request();
      if (segment.lastRevision <= (this.#uploadedRevision ?? 0)) this.#lanes.deletions.request();
      this.#uploadedRevision = Math.max(segment.lastRevision, this.#uploadedRevision ?? 0);
    }
  }

  /** After a long outage the store's history no longer proves the bucket's tip, which a new leader needs. */
  #recordTip(remote: Catalog): void {
    const { series, records } = this.#context;
    const tip = tipSegment(remote.segments(series));
    if (tip?.digest !== undefined) records.set(backupKeys.uploaded, stateOf(tip));
  }

  async #uploadSnapshots(remote: Catalog): Promise<void> {
    const { directory, series, schedule, clock } = this.#context;
    const wanted = { schedule, nowMs: clock.nowMs(), required: Object.values(this.#required) };
    for (const snapshot of planSnapshotUploads({ local: directory.catalog, remote, series }, wanted))
      await this.#uploadSnapshot(remote, snapshot);
    // Also if its response was lost, and only the audit has found it.
    const { scheduled } = this.#required;
    if (scheduled !== undefined && remote.has(scheduled)) this.#events.onSnapshotUploaded(scheduled);
    this.#assess(remote);
    this.#lanes.deletions.request();
  }

  async #uploadSnapshot(remote: Catalog, snapshot: StoredFile): Promise<void> {
    const { directory, transfers } = this.#context;
    if (this.#stop.signal.aborted) return;
    const file = join(directory.path, snapshot.name);
    await transfers.call("uploadSnapshot", this.#location, snapshot.name, file).catch(async (error: unknown) => {
      await directory.forgetIfMissing(snapshot.name);
      throw error;
    });
    remote.add(snapshot);
    this.#events.onSnapshotUploaded(snapshot.name);
  }

  /** @returns false if the file has left the directory, or the uploader is closed */
  async #put(remote: Catalog, file: StoredFile): Promise<boolean> {
    const { directory, transfers, clock } = this.#context;
    if (this.#stop.signal.aborted) return false;
    if (this.#audits.isOutdated(clock.monotonicMs())) this.#requestAudit("all");
    const isUploaded = await transfers.call(
      "uploadSmallFile",
      this.#location,
      file.name,
      join(directory.path, file.name),
    );
    if (isUploaded) remote.add(file);
    else await directory.forgetIfMissing(file.name);
    return isUploaded;
  }

  async #prune(remote: Catalog): Promise<void> {
    const { audit } = this.#lanes;
    // Files that were deleted by hand must not count as kept.
    if (this.#audits.isOutdated(this.#context.clock.monotonicMs())) {
      this.#isFullAuditDue = true;
      await audit.runNow();
      if (audit.error !== undefined) return;
    }
    if (this.#hasUncheckedFiles) return;
    await this.#pruner.prune(remote, this.#stop.signal);
    this.#assess(remote);
  }
}
