// Decides where the missing files of a restored claim come from, and words what became of each claim's files. Pure.
import {
  acceptEmptyCommand,
  localPathNode,
  reportsVolumes,
  restoreFilesCommand,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import type { ClaimCopies } from "../volumes/claim-copies.ts";
import { chooseCopy, copyText, copyTimeText, type VolumeCopy } from "../volumes/copy-choice.ts";

export interface RestoredTime {
  /** The time of the restored objects, if it is known. */
  readonly atMs: number | undefined;
  /** No file may be later than this. Undefined for `--latest`. */
  readonly asOfMs: number | undefined;
}

export interface FilesFacts {
  readonly volume: PersistentVolume;
  readonly node: Node | undefined;
  readonly known: ClaimCopies;
  readonly asOfMs: number | undefined;
}

export type FilesPlan =
  { readonly kind: "restore"; readonly copy: VolumeCopy } | { readonly kind: "none"; readonly reason: string };

export function planFiles({ volume, node, known, asOfMs }: FilesFacts): FilesPlan {
  // The other volumes that the claim has had were not its own at that time.
  const copies = known.copies.filter((copy) => copy.volume === volume.metadata?.name);
  // An older point must not stand in for a saved copy that merely cannot be listed now.
  if (known.unknown.saved !== undefined) return { kind: "none", reason: known.unknown.saved };
  const [copy, oldest] = [chooseCopy(copies, asOfMs), copies.at(-1)];
  if (copy === undefined) {
    const reason = oldest && `its oldest copy is later: ${copyText(oldest)}`;
    return { kind: "none", reason: reason ?? "it has no point and no saved copy" };
  }
  if (node === undefined || reportsVolumes(node)) return { kind: "restore", copy };
  return { kind: "none", reason: `the kubelet of ${localPathNode(volume)} cannot restore files, so upgrade it` };
}

/** The objects have gone back in time, and the files have not. */
export function keptNote(volume: PersistentVolume, time: RestoredTime): string {
  return `its files were left as they are now; to take them back too, run \`${commandFor(volume, time)}\``;
}

/** For a claim whose own volume cannot be given back to it. */
export function unboundNote(volume: PersistentVolume, time: RestoredTime): string {
  return `FAILED: its files are not back; once it has a volume, run \`${commandFor(volume, time)}\``;
}

export function failedNote(volume: PersistentVolume, missing: "directory" | "node", reason: string): string {
  const cause = missing === "node" ? "does not exist" : `does not have the data of ${volume.metadata?.name}`;
  return (
    `FAILED: its pods wait, because node ${localPathNode(volume)} ${cause}, and ${reason}; bring it back, run ` +
    `\`${restoreFilesCommand(volume)}\` with --latest or --from-dir DIR, or run \`${acceptEmptyCommand(volume, missing)}\``
  );
}

function commandFor(volume: PersistentVolume, { atMs }: RestoredTime): string {
  return `${restoreFilesCommand(volume)} --to-time ${atMs === undefined ? "TIME" : copyTimeText(atMs)}`;
}
