// Reports on the Node which volumes have nearly reached their enforced size, for `triarch status`. The use in the
// volumes' report is minutes old, rounded and without a count of files.
import { dirname } from "node:path";
import {
  formatVolumeFills,
  fullVolumesAnnotation,
  localPathNode,
  volumeFillOf,
  type Node,
  type PersistentVolume,
  type VolumeFill,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { NodeDirectories } from "./node-directories.ts";
import { limitBytesOf } from "./volume-pools.ts";

export const fillCheckMs = 10_000;
/** A volume is reported from the first share until it is below the second, so that its problem does not flap. */
const percents = { reportedFrom: 90, reportedUntil: 85 };
/** The Node is written for each step, and not for each change. */
const stepPercent = 5;
/** A write fails somewhat before the limit, because XFS reserves blocks for it. */
const fullPercent = 99;
const reportedMax = 500;

export interface FullVolumesOptions {
  readonly client: Pick<KubeClient, "patch">;
  readonly node: () => Node | undefined;
  readonly volumes: () => readonly PersistentVolume[];
  readonly pathOf: (volume: PersistentVolume) => string;
  readonly directories: Pick<NodeDirectories, "onLocalPath" | "pools">;
}

/** A volume that cannot be measured keeps its last report. */
export async function reportFullVolumes(options: FullVolumesOptions): Promise<void> {
  const node = options.node();
  const name = node?.metadata?.name;
  if (name === undefined) return;
  const fills = new Map<string, VolumeFill>();
  for (const volume of options.volumes().filter((candidate) => localPathNode(candidate) === name)) {
    const reported = volumeFillOf(node, volume);
    const percentMin = reported === undefined ? percents.reportedFrom : percents.reportedUntil;
    const fill = await measure(options, volume, percentMin).catch(() => reported);
    if (fill !== undefined && fills.size < reportedMax) fills.set(volume.metadata?.uid ?? "", fill);
  }
  const text = formatVolumeFills(fills);
  if (text === (node?.metadata?.annotations?.[fullVolumesAnnotation] ?? "")) return;
  const metadata = { annotations: { [fullVolumesAnnotation]: text || null } };
  await options.client.patch(resourceRefs.nodes, { name }, { metadata }, { type: "merge" });
}

/** @returns undefined below `percentMin`, and if its size is not enforced */
async function measure(
  { directories: { pools, onLocalPath }, pathOf }: FullVolumesOptions,
  volume: PersistentVolume,
  percentMin: number,
): Promise<VolumeFill | undefined> {
  const [path, limitBytes] = [pathOf(volume), limitBytesOf(volume)];
  const quotas = pools?.get(dirname(path))?.quotas;
  if (quotas === undefined || limitBytes === undefined) return undefined;
  const filesMax = (await import("@triarch/volumes")).inodesMaxOf(limitBytes);
  // In a project's folder, XFS responds with what is left of its quota, or less if the pool is full. That starts no program.
  const { bavail, bsize, ffree } = await onLocalPath(path, ({ files }) => files.statfs(path));
  if (100 * (1 - Math.min((bavail * bsize) / limitBytes, ffree / filesMax)) < percentMin) return undefined;
  if ((await pools?.homeOf(path))?.kind !== "pooled") return undefined;
  const { usedBytes, inodesUsed } = await quotas.use(`${path}/`);
  const [bytes, files] = [(100 * usedBytes) / limitBytes, (100 * inodesUsed) / filesMax];
  const exact = Math.max(bytes, files);
  if (exact < percentMin) return undefined;
  const percent = exact >= fullPercent ? 100 : exact - (exact % stepPercent);
  return { resource: bytes >= files ? "bytes" : "files", percent: Math.round(percent) };
}
