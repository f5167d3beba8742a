// Chooses what a volume's files are restored from. Pure.
import type { FileSource, SavedCopy, VolumeShape } from "@triarch/apimachinery";

export type VolumeCopy =
  | { readonly kind: "point"; readonly volume: string; readonly atMs: number }
  | ({
      readonly kind: "saved";
      readonly volume: string;
      readonly repository: string;
      readonly shape?: VolumeShape;
    } & SavedCopy);

/** Newest first. A point precedes the copy that was saved of it, because it needs no download. */
export function inCopyOrder(copies: readonly VolumeCopy[]): readonly VolumeCopy[] {
  return copies.toSorted(
    (left, right) => right.atMs - left.atMs || Number(left.kind === "saved") - Number(right.kind === "saved"),
  );
}

/** The newest that is not later than `asOfMs`, which defaults to the newest of all. */
export function chooseCopy(copies: readonly VolumeCopy[], asOfMs = Infinity): VolumeCopy | undefined {
  return inCopyOrder(copies).find(({ atMs }) => atMs <= asOfMs);
}

/** It names the copy's own time, so that the node takes this one even if a newer one is saved meanwhile. */
export function sourceOf(copy: VolumeCopy): FileSource {
  return copy.kind === "point"
    ? { kind: "point", volume: copy.volume, atMs: copy.atMs }
    : { kind: "backup", repository: copy.repository, asOfMs: copy.atMs };
}

export function copyText(copy: VolumeCopy): string {
  const caveat = copy.kind === "saved" && !copy.isPoint ? " (no point: its files were read one by one)" : "";
  return `the ${copy.kind === "point" ? "point" : "saved copy"} of ${copyTimeText(copy.atMs)}${caveat}`;
}

/** With milliseconds, so that it selects the same copy when it is passed to `--to-time`. */
export function copyTimeText(atMs: number): string {
  return new Date(atMs).toISOString();
}
