// What 0.6.0 would do to the volumes: it mounts no pool, serves no restore and saves no files. Pure.
import {
  fileRestore,
  fileRestoreOf,
  localPathNode,
  volumeReportOf,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import type { ClusterObject } from "@triarch/cluster-api";

/** Also of a volume that is retained without a claim. */
export function volumeUses(volume: PersistentVolume, nodes: ReadonlyMap<string | undefined, Node>): readonly string[] {
  const [node, { claimRef } = {}] = [localPathNode(volume), volume.spec];
  const claim = claimRef === undefined ? "" : ` of claim ${claimRef.namespace}/${claimRef.name}`;
  const isPooled = node !== undefined && volumeReportOf(nodes.get(node), volume)?.kind === "pooled";
  return [
    ...(isPooled ? [`the files${claim} are in a pool on ${node}`] : []),
    ...(fileRestoreOf(volume) === undefined ? [] : [`a restore${claim} is pending`]),
  ];
}

/** @param uses of all volumes */
export function volumeNotes(uses: readonly string[], cluster: ClusterObject | undefined, version: string): string[] {
  const location = cluster?.status?.backup?.volumes?.location;
  return [
    uses.some((use) => use.includes(" in a pool ")) &&
      `${version} neither mounts nor grows a pool, so the pods of a pooled volume wait after a reboot. Do not delete it: stay on this version, or copy it into a plain directory: docs/guides/upgrades.md#take-a-volume-out-of-its-pool`,
    uses.some((use) => use.endsWith(" is pending")) &&
      `${version} serves no restore of files. Wait until \`triarch volume list\` shows none, or end one with \`kubectl annotate pv NAME ${fileRestore.requestAnnotation}-\`.`,
    location !== undefined &&
      `Volume backups stop: ${version} neither saves nor restores files. The copies in ${location} stay.`,
  ].filter((note) => note !== false);
}
