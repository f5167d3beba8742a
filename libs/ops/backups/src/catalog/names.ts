// File names say everything that scheduling, retention and upload need, because servers cannot decrypt their backups.
//
//   triarch-20261121T180509Z-r77-SERIES-DIGEST.db.gz.age            a snapshot; 0.2.0 wrote no series
//   changes/triarch-SERIES-r78-r90-TIME-PREVIOUS-DIGEST.seg.age     the changes of revisions 78 to 90
//   recovery/triarch-SERIES-r90-20261121T180512.000Z.keys.age       the keys, revocations and settings at revision 90
//
// A series is CLUSTER-HISTORY-VARIANT. Files of different series are never combined. DIGEST identifies the state that a
// file ends with, and PREVIOUS the one that it continues. Releases before 0.5.0 wrote neither.
import type { Cipher } from "../io/protection.ts";

export const changesFolder = "changes/";
export const recoveryFolder = "recovery/";

export interface SavedSnapshot {
  readonly name: string;
  /** No change in the snapshot is later than this, unless 0.2.0 took it. */
  readonly atMs: number;
  readonly revision: number;
  readonly encrypted: boolean;
  readonly series?: string;
  /** Absent if no changes are archived. */
  readonly digest?: string | undefined;
}

export interface SegmentRange {
  readonly firstRevision: number;
  readonly lastRevision: number;
  /** The time of its last change. */
  readonly atMs: number;
}

export interface SavedSegment extends SegmentRange {
  readonly name: string;
  readonly series: string;
  readonly cipher: Cipher | undefined;
  /** The digests of the states before its first revision and after its last. It has both or neither. */
  readonly previous?: string | undefined;
  readonly digest?: string | undefined;
}

export interface SavedRecoveryFile {
  readonly name: string;
  readonly series: string;
  readonly revision: number;
  readonly atMs: number;
  readonly cipher: Cipher;
}

const seriesPattern = String.raw`[\da-f]{6}-[\da-f]{8}-[\da-f]{8}`;
const digestPattern = String.raw`[\da-f]{16}`;
export const timePattern = String.raw`\d{8}T\d{6}(?:\.\d{3})?Z`;
const snapshotPattern = new RegExp(
  String.raw`^triarch-(${timePattern})-r(\d{1,16})(?:-(${seriesPattern})(?:-(${digestPattern}))?)?\.db(?:\.gz)?(\.sealed|\.age)?$`,
);
const segmentPattern = new RegExp(
  String.raw`^${changesFolder}triarch-(${seriesPattern})-r(\d{1,16})-r(\d{1,16})-(${timePattern})(?:-(${digestPattern})-(${digestPattern}))?\.seg(?:\.(sealed|age))?$`,
);
const recoveryPattern = new RegExp(
  String.raw`^${recoveryFolder}triarch-(${seriesPattern})-r(\d{1,16})-(${timePattern})\.keys\.(sealed|age)$`,
);

export function clusterOfSeries(series: string): string {
  return series.slice(0, 6);
}

export function historyOfSeries(series: string): string {
  return series.slice(7, 15);
}

export function isSameHistory(left: string, right: string): boolean {
  return clusterOfSeries(left) === clusterOfSeries(right) && historyOfSeries(left) === historyOfSeries(right);
}

export function snapshotName(
  { atMs, revision, series, digest }: Pick<SavedSnapshot, "atMs" | "revision" | "series" | "digest">,
  { compress, cipher }: { readonly compress?: boolean | undefined; readonly cipher?: Cipher | undefined } = {},
): string {
  const time = compactTime(atMs).replace(/\.\d+/, "");
  const extension = ["db", compress === true ? "gz" : [], cipher ?? []].flat().join(".");
  return `triarch-${time}-r${revision}${suffix(series)}${suffix(digest)}.${extension}`;
}

/** @returns undefined for any other file, which is never touched */
export function parseSnapshotName(name: string): SavedSnapshot | undefined {
  const [, time = "", revision, series, digest, cipher] = snapshotPattern.exec(name) ?? [];
  const atMs = parseCompactTime(time);
  if (Number.isNaN(atMs)) return undefined;
  const identity = { ...(series && { series }), ...(digest && { digest }) };
  return { name, atMs, revision: Number(revision), encrypted: cipher !== undefined, ...identity };
}

export function segmentName(segment: Omit<SavedSegment, "name">): string {
  const { series, firstRevision, lastRevision, atMs, cipher, previous, digest } = segment;
  const extension = cipher === undefined ? "seg" : `seg.${cipher}`;
  return `${changesFolder}triarch-${series}-r${firstRevision}-r${lastRevision}-${compactTime(atMs)}${suffix(previous)}${suffix(digest)}.${extension}`;
}

export function parseSegmentName(name: string): SavedSegment | undefined {
  const [, series = "", first, last, time = "", previous, digest, cipher] = segmentPattern.exec(name) ?? [];
  const [atMs, firstRevision, lastRevision] = [parseCompactTime(time), Number(first), Number(last)];
  if (Number.isNaN(atMs) || firstRevision > lastRevision) return undefined;
  const digests = digest === undefined ? {} : { previous, digest };
  return { name, series, firstRevision, lastRevision, atMs, cipher: cipher as Cipher | undefined, ...digests };
}

export function recoveryFileName({ series, revision, atMs, cipher }: Omit<SavedRecoveryFile, "name">): string {
  return `${recoveryFolder}triarch-${series}-r${revision}-${compactTime(atMs)}.keys.${cipher}`;
}

export function parseRecoveryFileName(name: string): SavedRecoveryFile | undefined {
  const [, series = "", revision, time = "", cipher] = recoveryPattern.exec(name) ?? [];
  const atMs = parseCompactTime(time);
  return Number.isNaN(atMs) ? undefined : { name, series, revision: Number(revision), atMs, cipher: cipher as Cipher };
}

function suffix(part: string | undefined): string {
  return part === undefined ? "" : `-${part}`;
}

export function compactTime(atMs: number): string {
  return new Date(atMs).toISOString().replaceAll(/[-:]/g, "");
}

export function parseCompactTime(text: string): number {
  return Date.parse(text.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)/, "$1-$2-$3:$4:"));
}
