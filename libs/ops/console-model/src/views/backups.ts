import type { FixedPoint } from "../points.ts";
import type { Tone } from "./page.ts";

export interface Backups {
  readonly location: string;
  /** Newest first, like `snapshots`. */
  readonly windows: readonly { readonly server: string; readonly fromMs: number; readonly untilMs: number }[];
  readonly snapshots: readonly {
    readonly name: string;
    readonly server: string;
    readonly atMs: number;
    readonly revision: number;
    readonly size: string;
  }[];
  /** The snapshots in the console's working directory, which belong to no schedule. Newest first. */
  readonly saved: readonly { readonly file: string; readonly atMs: number; readonly size: string }[];
  readonly notes: readonly string[];
}

/** The first rows of a result, with what the source reported while it was read. */
export interface Findings<Row> {
  readonly rows: readonly Row[];
  readonly omitted: number;
  readonly notes: readonly string[];
}

export interface Comparison extends Findings<DifferenceRow> {
  /** The points that were read. */
  readonly from: FixedPoint;
  readonly to: FixedPoint | "now";
}

export interface DifferenceRow {
  readonly change: "added" | "deleted" | "changed";
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  /** Shortened JSON. The values of a Secret are hidden. */
  readonly fields: readonly { readonly path: string; readonly before: string; readonly after: string }[];
}

/** Newest first. */
export type ObjectHistory = Findings<{
  readonly atMs: number;
  readonly isExact: boolean;
  readonly revision: number;
  /** The revision before the change, or before the graceful deletion that it is part of. Valid only if `isExact`. */
  readonly restoreRevision: number;
  readonly change: string;
  readonly namespace: string;
  readonly manager: string;
  readonly fields: readonly string[];
}>;

/** The rows with a warning come first, so that the limit on rows hides none. */
export interface RestorePreview extends Findings<PreviewRow> {
  /** The point that was read. */
  readonly point: FixedPoint;
  /** Both count the omitted rows too. */
  readonly missingCount: number;
  readonly warningCount: number;
}

export interface PreviewRow {
  readonly label: string;
  readonly outcome: string;
  /** `good` only if the object comes back as it was. */
  readonly tone: Tone;
  readonly notes: readonly string[];
}

export interface VolumeRow {
  readonly namespace: string;
  readonly name: string;
  /** Empty unless it is a local-path volume. */
  readonly node: string;
  /** Such as `12 MiB of 1 GiB`, or only the size. */
  readonly use: string;
  /** Until when the newest point, and the newest copy in the current destination, equalled the volume. */
  readonly pointAtMs: number | undefined;
  readonly savedAtMs: number | undefined;
  /** Such as `w2, 12s behind`. Undefined without a whole one. */
  readonly standby: string | undefined;
  readonly restore: { readonly text: string; readonly doneBytes: number; readonly totalBytes: number } | undefined;
  readonly notes: readonly string[];
}
