// Reads the changes that follow a snapshot, in order, each once, and up to a target.
import { toByteString, type ByteString } from "@triarch/base";
import { KeyValue } from "@triarch/etcd-proto";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import { chainAfter, tipOf, type Point, type Segment, type Snapshot } from "../catalog/catalog.ts";
import { recordKinds, SegmentError, type SegmentRecord } from "../format/segment.ts";
import type { RestoreTarget } from "./choose-base.ts";
import { ArchiveError } from "./errors.ts";
import { ArchiveReader, type ChangeSource } from "./file-reader.ts";

export interface ArchivedChange {
  readonly key: ByteString;
  readonly revision: number;
  readonly sub: number;
  readonly atMs: number;
  readonly isDeletion: boolean;
  /** The row as the store keeps it: an encoded mvccpb.KeyValue. */
  readonly row: Uint8Array;
  /** An encoded leasepb.Lease, if the key has one. */
  readonly lease: Uint8Array | undefined;
}

export interface ReachedPoint extends Point {
  /** The time of the first change that was left out; undefined if the archive has none. */
  readonly nextAtMs: number | undefined;
  readonly changes: number;
}

/** Requests in flight, and the bytes that they may hold, hide the latency of a bucket. */
const prefetchCountMax = 16;
const prefetchBytesMax = 16 * 1024 * 1024;
/** A segment may be merged away between the listing and its download. */
const relistsMax = 3;

/**
 * A damaged or missing segment is bypassed if others cover its revisions.
 * @param take receives the changes of one segment at a time
 * @throws ArchiveError if the target lies beyond such a segment, with the latest point before it
 */
export async function readChanges(
  source: ChangeSource,
  { base, target }: { readonly base: Snapshot; readonly target: RestoreTarget },
  take: (changes: readonly ArchivedChange[]) => Promise<void> | void,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<ReachedPoint> {
  const reader = new ArchiveReader(platform, source);
  const progress = new Progress(base, target);
  const unusable = new Map<string, unknown>();
  const series = base.series ?? "none";
  for (let failures = 0; !progress.isDone; failures++) {
    const usable = source.catalog.segments(series).filter(({ name }) => !unusable.has(name));
    const failed = await readChain(reader, chainAfter(usable, progress.revision), progress, take);
    if (failed === undefined) break;
    source.signal?.throwIfAborted();
    if (failed.error instanceof ArchiveError) throw failed.error;
    unusable.set(failed.segment.name, failed.error);
    if (failures < relistsMax) for (const file of await source.folder.list()) source.catalog.add(file);
  }
  if (!progress.isDone) requireEndOfArchive(source, { series, target, reached: progress.point, unusable });
  return progress.point;
}

async function readChain(
  reader: ArchiveReader,
  chain: readonly Segment[],
  progress: Progress,
  take: (changes: readonly ArchivedChange[]) => Promise<void> | void,
): Promise<{ readonly segment: Segment; readonly error: unknown } | undefined> {
  const ahead: Promise<SegmentRecord[] | { readonly error: unknown }>[] = [];
  let aheadBytes = 0;
  for (const [index, segment] of chain.entries()) {
    while (ahead.length === 0 || (ahead.length < prefetchCountMax && aheadBytes < prefetchBytesMax)) {
      const next = chain[index + ahead.length];
      if (next === undefined) break;
      ahead.push(reader.segment(next).catch((error: unknown) => ({ error })));
      aheadBytes += next.sizeBytes;
    }
    const records = (await ahead.shift()) ?? [];
    aheadBytes -= segment.sizeBytes;
    if ("error" in records) return { segment, error: records.error };
    await take(progress.advance(segment, records));
    if (progress.isDone) break;
  }
  return undefined;
}

/** The changes have run out before the target. That is an error unless the archive has nothing later. */
function requireEndOfArchive(
  { catalog, folder }: ChangeSource,
  view: { series: string; target: RestoreTarget; reached: Point; unusable: ReadonlyMap<string, unknown> },
): void {
  const { series, target, reached, unusable } = view;
  const options = { restorable: reached };
  const later = catalog.segments(series).filter(({ lastRevision }) => lastRevision > reached.revision);
  const blocking = later.find(({ name, firstRevision }) => unusable.has(name) && firstRevision <= reached.revision + 1);
  if (blocking !== undefined) {
    const cause = unusable.get(blocking.name);
    const isForeign = cause instanceof SegmentError && cause.code === "foreign";
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `${folder.locationOf(blocking.name)} ${isForeign ? "does not belong here" : "cannot be read"}: ${reason}`;
    throw new ArchiveError(isForeign ? "foreignSegment" : "damagedSegment", message, { ...options, cause });
  }
  const nextSnapshot = catalog.snapshots(series).findLast(({ revision }) => revision > reached.revision);
  const missingUntil = Math.min((later[0]?.firstRevision ?? Infinity) - 1, nextSnapshot?.revision ?? Infinity);
  if (missingUntil === Infinity && target.kind !== "revision") return;
  const range = `${reached.revision + 1} to ${missingUntil === Infinity ? target.kind === "revision" && target.revision : missingUntil}`;
  const problem = tipOf(catalog.segments(series)) === undefined ? "no changes were archived" : "a segment is missing";
  const message = `${problem}: ${folder.locationOf("")} lacks revisions ${range} of series ${series}`;
  throw new ArchiveError("missingChanges", message, options);
}

/** Decides which records are new and not beyond the target. */
class Progress {
  point: ReachedPoint;
  isDone: boolean;
  readonly #target: RestoreTarget;

  constructor({ revision, atMs }: Snapshot, target: RestoreTarget) {
    this.point = { revision, atMs, nextAtMs: undefined, changes: 0 };
    this.#target = target;
    this.isDone = target.kind === "revision" && target.revision === revision;
  }

  get revision(): number {
    return this.point.revision;
  }

  advance({ lastRevision }: Segment, records: readonly SegmentRecord[]): ArchivedChange[] {
    const target = this.#target;
    const changes: ArchivedChange[] = [];
    let lease: Uint8Array | undefined;
    let next: ArchivedChange | undefined;
    for (const { kind, atMs, sub, payload: row } of records) {
      if (kind === recordKinds.lease) {
        lease = row;
        continue;
      }
      const { key, modRevision: revision } = KeyValue.decode(row);
      const change = {
        key: toByteString(key),
        revision,
        sub,
        atMs,
        isDeletion: kind === recordKinds.delete,
        row,
        lease,
      };
      lease = undefined;
      if (revision <= this.revision) continue;
      const isBeyond =
        target.kind === "time" ? atMs > target.atMs : target.kind === "revision" && revision > target.revision;
      if (isBeyond) {
        next = change;
        break;
      }
      changes.push(change);
    }
    const last = changes.at(-1) ?? this.point;
    const revision = target.kind === "revision" ? Math.min(target.revision, lastRevision) : last.revision;
    this.point = { revision, atMs: last.atMs, nextAtMs: next?.atMs, changes: this.point.changes + changes.length };
    this.isDone = next !== undefined || (target.kind === "revision" && revision === target.revision);
    return changes;
  }
}
