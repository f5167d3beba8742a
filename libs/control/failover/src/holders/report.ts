// A kubelet's report of what it runs and wants to start, and the API server's decisions on it.
import {
  isLocalPathVolume,
  isReady,
  type Lease,
  type Node,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import { isCleared } from "../gate-conditions.ts";
import { claimsOf, exclusiveClaims, isFencedInPlace, mayRunTwice, mobilityOf } from "../pod-mobility.ts";
import { anyMachineOf, isOfNode, podKeyOf, type HeldPod, type HolderRecord, type PodName } from "./record.ts";

export const holderReportPath = "/triarch.dev/holder";
/** Of each list in a report. A longer one is rejected. */
export const reportedPodsMax = 2_000;

export interface HolderReport {
  readonly node: string;
  /** The content of `holderKeyFile`. */
  readonly secret: string;
  /** From the last response. A report on another version changes nothing. */
  readonly version: string;
  /** Every pod that may have a process on the machine, and may be one that must not run twice. */
  readonly running: readonly PodName[];
  readonly wanted: readonly PodName[];
}

export type HolderResponse =
  | { readonly kind: "outdated"; readonly version: string }
  | {
      readonly kind: "recorded";
      readonly version: string;
      /** By uid: why a wanted pod must wait. The others may start. */
      readonly obstacles: Readonly<Record<string, string>>;
    };

export type Rival =
  | { readonly by: "unknown"; readonly record: HolderRecord }
  | { readonly by: "name" | "claim"; readonly record: HolderRecord; readonly pod: HeldPod };

type VolumeOf = (claim: string) => PersistentVolume | undefined;

/** A local-path volume counts too, because a promotion or a restore can put it on another node. @returns undefined if the pod may run twice */
export function heldPodOf(pod: Pod, volumeOf: VolumeOf): HeldPod | undefined {
  const local = claimsOf(pod).filter((claim) => isLocalPathVolume(volumeOf(claim) ?? {}));
  if (mayRunTwice(pod, volumeOf) && local.length === 0) return undefined;
  const { uid = "", namespace = "", name = "" } = pod.metadata ?? {};
  const isFenced = isFencedInPlace(pod) || mobilityOf(pod, volumeOf) === "fenced";
  return { uid, namespace, name, claims: [...new Set([...exclusiveClaims(pod, volumeOf), ...local])], isFenced };
}

/** Whether its kubelet reports it. That depends on no volume, so the kubelet and the API server cannot disagree. */
export function mayNeedHolder(pod: Pod): boolean {
  return !mayRunTwice(pod, () => undefined);
}

/** @param others the records of the other machines */
export function rivalsOf(pod: HeldPod, others: readonly HolderRecord[]): readonly Rival[] {
  return others.flatMap((record): Rival[] => {
    if (record.unknown !== undefined) return [{ by: "unknown", record }];
    return record.pods.flatMap((other): Rival[] => {
      if (other.namespace !== pod.namespace) return [];
      if (other.name === pod.name) return [{ by: "name", record, pod: other }];
      return other.claims.some((claim) => pod.claims.includes(claim)) ? [{ by: "claim", record, pod: other }] : [];
    });
  });
}

/** What the API has of a rival by a claim. */
export interface RivalFacts {
  /** Of that name, which may be another pod. */
  readonly pod: Pod | undefined;
  readonly node: Node | undefined;
  readonly heartbeat: Lease | undefined;
}

/**
 * As in Kubernetes, pods that both stay may share a ReadWriteOnce claim, which a rolling update needs. The rival's node
 * must have shown, since `pod` was bound, that it would hear of its pod's deletion.
 *
 * @param isListed its own record has the pod already, so the two have run beside each other before
 */
export function mayShare(
  { pod, volumeOf, isListed }: { readonly pod: Pod; readonly volumeOf: VolumeOf; readonly isListed: boolean },
  rival: Rival,
  facts: RivalFacts,
): boolean {
  if (rival.by !== "claim" || !isOfNode(rival.record, facts.node)) return false;
  if (facts.pod?.metadata?.uid !== rival.pod.uid || facts.pod.metadata.deletionTimestamp !== undefined) return false;
  if (claimsOf(pod).some((claim) => rival.pod.claims.includes(claim) && allowsOnePod(volumeOf(claim)))) return false;
  if (isListed || isCleared(pod)) return true;
  return isReady(facts.node ?? {}) && revisionOf(facts.heartbeat) > revisionOf(pod);
}

export function allowsOnePod(volume: PersistentVolume | undefined): boolean {
  return volume?.spec?.accessModes?.includes("ReadWriteOncePod") === true;
}

/** Whether a complete report of the machine `id` also settles this record of its node's name. */
export function isSupersededBy(record: HolderRecord, { id, node }: Pick<HolderRecord, "id" | "node">): boolean {
  if (record.node !== node || record.id === id || record.unknown === undefined) return false;
  return record.id === anyMachineOf(node) || record.unknown.mayBeLost;
}

/** It continues "The pod does not start, because". */
export function describeRival(rival: Rival): string {
  const { node } = rival.record;
  const advice = "`triarch status` says what to do if that lasts";
  if (rival.by === "unknown") return `${node} has not reported its pods since the cluster was restored; ${advice}`;
  const what = rival.by === "name" ? "an earlier pod of its name" : `${podKeyOf(rival.pod)}, which has its claim,`;
  return `${what} may still run on ${node}; ${advice}`;
}

function revisionOf(object: Lease | Pod | undefined): bigint {
  return BigInt(object?.metadata?.resourceVersion ?? 0);
}
