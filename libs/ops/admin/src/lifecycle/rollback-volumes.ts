// What 0.6.0 would do to the volumes: it mounts no pool, serves no restore, saves no files and moves no volume. Pure.
import {
  copyReportsOf,
  fileRestore,
  fileRestoreOf,
  handoverRequestOf,
  holdingOf,
  localPathNode,
  volumeReportOf,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import type { ClusterObject } from "@triarch/cluster-api";

const nodesNamedMax = 10;

/** Also of a volume that is retained without a claim. */
export function volumeUses(volume: PersistentVolume, nodes: ReadonlyMap<string | undefined, Node>): readonly string[] {
  const [node, { claimRef } = {}] = [localPathNode(volume), volume.spec];
  const claim = claimRef === undefined ? "" : ` of claim ${claimRef.namespace}/${claimRef.name}`;
  const isPooled = node !== undefined && volumeReportOf(nodes.get(node), volume)?.kind === "pooled";
  const handover = holdingOf(volume)?.handover ?? handoverRequestOf(volume);
  return [
    ...(isPooled ? [`the files${claim} are in a pool on ${node}`] : []),
    ...(fileRestoreOf(volume) === undefined ? [] : [`a restore${claim} is pending`]),
    ...(handover === undefined
      ? []
      : [`a ${handover.kind === "promotion" ? "promotion" : "move"}${claim} is in flight`]),
  ];
}

/** @param uses of all volumes */
export function volumeNotes(
  uses: readonly string[],
  cluster: ClusterObject | undefined,
  version: string,
  nodes: readonly Node[] = [],
): string[] {
  const keepers = nodes.filter((node) => copyReportsOf(node).size > 0).map(({ metadata }) => metadata?.name);
  const location = cluster?.status?.backup?.volumes?.location;
  return [
    uses.some((use) => use.includes(" in a pool ")) &&
      `${version} neither mounts nor grows a pool, so the pods of a pooled volume wait after a reboot. Do not delete it: stay on this version, or copy it into a plain directory: docs/guides/upgrades.md#take-a-volume-out-of-its-pool`,
    uses.some((use) => use.endsWith(" is pending")) &&
      `${version} serves no restore of files. Wait until \`triarch volume list\` shows none, or end one with \`kubectl annotate pv NAME ${fileRestore.requestAnnotation}-\`.`,
    uses.some((use) => use.endsWith(" is in flight")) &&
      `${version} finishes no move or promotion, and could start a pod on a node that lacks its files. Wait until \`triarch volume list\` shows none.`,
    keepers.length > 0 &&
      `${version} neither updates nor promotes standbys, and no volume follows its pod. Standbys and set-aside files stay on the disks of ${keepers.slice(0, nodesNamedMax).join(", ")}${keepers.length > nodesNamedMax ? " and others" : ""}. To free that space, first run \`triarch config set volume-standby 0\` and \`triarch volume discard\`.`,
    location !== undefined &&
      `Volume backups stop: ${version} neither saves nor restores files. The copies in ${location} stay.`,
  ].filter((note) => note !== false);
}
