// A restore from backups that end before a handover names a holder that the volume has since left.
import {
  copyReportOf,
  fileRestoreOf,
  missingPartOf,
  placedOn,
  volumeReportOf,
  withHolding,
  type Holding,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { nameOf } from "../workload.ts";
import { latestGeneration } from "./handover-steps.ts";
import type { VolumeWrite } from "./holding-facts.ts";

/** A node that has the volume's directory, although the store gives the volume to another. */
export interface Former {
  readonly node: Node;
  readonly generation: number;
}

/**
 * Any node can report a copy. So only the keepers count, and the node that the holder itself says it has handed over to.
 * @returns the latest generation first
 */
export function formersOf(
  volume: PersistentVolume,
  holder: Node | undefined,
  reporting: readonly Node[],
  keepers: readonly string[],
): readonly Former[] {
  const known = [...keepers, copyReportOf(holder, volume)?.holder];
  return reporting
    .filter((node) => node !== holder && known.includes(nameOf(node)))
    .flatMap((node) => {
      const report = copyReportOf(node, volume, "former");
      return report === undefined ? [] : [{ node, generation: report.generation ?? 0 }];
    })
    .toSorted((left, right) => right.generation - left.generation);
}

/**
 * The holder lacks its directory after a move. After a promotion it still has its outdated one, and may be off.
 * A keeper must not take a volume that is in use, so that case needs the request which a restore of the cluster leaves.
 * @returns undefined if the volume stays
 */
export function returnToLaterHolder(
  volume: PersistentVolume,
  holder: Node | undefined,
  holding: Holding,
  [latest]: readonly Former[],
): VolumeWrite | undefined {
  const restore = fileRestoreOf(volume);
  const isDoubted = typeof restore === "object" ? restore.onlyIfMissing : missingPartOf(volume, holder) !== undefined;
  const held = latestGeneration(holding, volumeReportOf(holder, volume)?.generation);
  if (isDoubted !== true || latest === undefined || latest.generation <= held) return undefined;
  const message = `${nameOf(volume)} had moved to ${nameOf(latest.node)}, which still has its files`;
  const returned = { ...holding, generation: latestGeneration(holding, latest.generation), standby: undefined };
  const event = { type: "Normal", reason: "VolumeMoved", message } as const;
  return { volume: withHolding(placedOn(latest.node, volume), returned), event };
}
