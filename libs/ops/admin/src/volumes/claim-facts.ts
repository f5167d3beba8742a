// What is known about each claim's files and their copies, from stored objects alone. Pure.
import {
  backupIntervalMsOf,
  fileRestoreOf,
  holdingOf,
  isReady,
  isSizeLimited,
  localPathNode,
  missingPartOf,
  parseTime,
  quantityValue,
  reportsVolumes,
  restoreOutcomeOf,
  savedRecordOf,
  volumeCapacity,
  volumeFillOf,
  volumeReportOf,
  type Node,
  type PersistentVolume,
  type RestoreProgress,
  type SavedRecord,
  type VolumeFill,
  type VolumeReport,
} from "@triarch/apimachinery";
import { handoverText, nodesByName, type NodesByName } from "@triarch/plans";
import { promotionOf, standbyOf, type Candidate, type Standby } from "@triarch/reconcile";

interface CommonFacts {
  /** `NAMESPACE/NAME` */
  readonly claim: string;
  readonly volume: string;
  readonly sizeBytes: number;
  readonly createdAtMs: number | undefined;
}

/** triarch neither captures nor saves it. */
export interface ForeignClaim extends CommonFacts {
  readonly kind: "foreign";
  /** The name of its CSI driver, or its kind of source, such as `nfs`. */
  readonly driver: string;
}

export interface LocalClaim extends CommonFacts {
  /** Only a `pooled` volume has points. `unreported`: it has no directory, or its node has made no report on it. */
  readonly kind: "pooled" | "plain" | "unreported";
  readonly node: string;
  /** `incapable`: it is ready, but its kubelet is hollow or of an earlier release. What a node that is `down` reported is old. */
  readonly nodeState: NodeState;
  readonly missing: "directory" | "node" | undefined;
  readonly usedBytes: number | undefined;
  /** Absent unless it has nearly reached its enforced size. */
  readonly fill?: VolumeFill | undefined;
  readonly isSizeLimited: boolean;
  /** Undefined if the claim has opted out. */
  readonly intervalMs: number | undefined;
  /** The newest one. The volume had not changed until `currentAtMs`. */
  readonly point: { readonly atMs: number; readonly currentAtMs: number } | undefined;
  readonly saved: SavedRecord | undefined;
  readonly problems: NonNullable<VolumeReport["problems"]>;
  /** A pending request. It is `requested` until its node reports on it. */
  readonly restore: RestoreProgress | { readonly state: "requested" | "unusable" } | undefined;
  readonly lastRestore: RestoreProgress | undefined;
  /** Absent if it is to have none, because the cluster's setting is off or the claim has opted out. */
  readonly standby?: Standby | undefined;
  readonly hasOptedOutOfStandby?: true | undefined;
  /** Describes a move or promotion that is requested or in flight. */
  readonly handover?: string | undefined;
  /** While its node or its directory is lost: the copy that `triarch volume promote` would take. */
  readonly promotable?: Candidate | undefined;
}

export type ClaimFacts = LocalClaim | ForeignClaim;
export type NodeState = "ready" | "incapable" | "down" | "absent";

const foreignSources = ["nfs", "local", "hostPath", "iscsi", "fc"] as const;

/** One entry for each bound volume, sorted by claim. A volume's reference names its claim, because a tenant cannot write it. */
export function claimFactsOf(volumes: readonly PersistentVolume[], nodes: readonly Node[]): readonly ClaimFacts[] {
  const byName = nodesByName(nodes);
  return volumes
    .filter(({ status }) => status?.phase === "Bound")
    .map((volume) => factsOf(volume, byName))
    .toSorted((left, right) => (left.claim < right.claim ? -1 : 1));
}

export function nodeStateOf(node: Node | undefined): NodeState {
  if (node === undefined) return "absent";
  if (!isReady(node)) return "down";
  return reportsVolumes(node) ? "ready" : "incapable";
}

function factsOf(volume: PersistentVolume, nodes: NodesByName): ClaimFacts {
  const { metadata, spec } = volume;
  const common = {
    claim: `${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`,
    volume: metadata?.name ?? "",
    sizeBytes: Number(quantityValue(volumeCapacity(volume))),
    createdAtMs: parseTime(metadata?.creationTimestamp ?? ""),
  };
  const nodeName = localPathNode(volume);
  if (nodeName === undefined) {
    const driver = spec?.csi?.driver ?? foreignSources.find((source) => spec?.[source] !== undefined) ?? "other";
    return { ...common, kind: "foreign", driver };
  }
  const node = nodes.get(nodeName);
  const report = volumeReportOf(node, volume);
  const promotion = promotionOf({ nodes, mayRunOn: () => false }, { holder: nodeName, volumes: [volume] });
  const intervalMs = backupIntervalMsOf(volume);
  const atMs = report?.pointAtMs;
  return {
    ...common,
    kind: report?.kind ?? "unreported",
    node: nodeName,
    nodeState: nodeStateOf(node),
    missing: missingPartOf(volume, node),
    usedBytes: report?.usedBytes,
    fill: volumeFillOf(node, volume),
    isSizeLimited: isSizeLimited(volume),
    intervalMs: intervalMs === Infinity ? undefined : intervalMs,
    point: atMs === undefined ? undefined : { atMs, currentAtMs: Math.max(atMs, report?.pointCurrentAtMs ?? 0) },
    saved: savedRecordOf(volume),
    problems: report?.problems ?? [],
    restore: pendingRestore(volume, report),
    lastRestore: restoreOutcomeOf(volume),
    standby: standbyOf(volume, nodes),
    hasOptedOutOfStandby: holdingOf(volume)?.isOptedOut,
    handover: handoverText(volume, nodes),
    promotable: promotion.kind === "possible" ? promotion.candidate : undefined,
  };
}

function pendingRestore(volume: PersistentVolume, report: VolumeReport | undefined): LocalClaim["restore"] {
  const request = fileRestoreOf(volume);
  if (request === undefined) return undefined;
  if (request === "unusable") return { state: "unusable" };
  return report?.restore?.id === request.id ? report.restore : { state: "requested" };
}
