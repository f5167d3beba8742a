// Which pod to stop when local-path volumes share a disk that is short of space, and which claims to report. Pure.
//
// An eviction frees no space in a claim. It only stops the writer. So where claims above their request explain the
// shortage, a pod is spared unless it has such a claim, takes more space, or has temporary files worth freeing.
import { claimNameOf, type Pod } from "@triarch/apimachinery";
import { isStatic } from "../model/pod-containers.ts";
import { chooseVictim } from "./eviction-plan.ts";

export interface ClaimUse {
  /** `namespace/name` */
  readonly claim: string;
  readonly requestedBytes: number;
  /** When inodes are short, at least the share of the disk that its inodes are of all. */
  readonly usedBytes: number;
  /** Measured only when they are short. */
  readonly usedInodes?: number | undefined;
}

export interface PodUse {
  readonly pod: Pod;
  readonly ephemeralBytes: number;
  /** Of its temporary files and claims, since the shortage began. */
  readonly growthBytes: number;
}

const notableBytes = 16 * 2 ** 20;
const reportedMax = 5;
/** A claim within its request is reported if it has this share of the disk. */
const reportedShareMin = 0.1;

const excessOf = ({ usedBytes, requestedBytes }: ClaimUse): number => Math.max(0, usedBytes - requestedBytes);
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

function claimsOf(pod: Pod, claims: readonly ClaimUse[]): readonly ClaimUse[] {
  const keys = (pod.spec?.volumes ?? []).map((volume) => `${pod.metadata?.namespace}/${claimNameOf(pod, volume)}`);
  return claims.filter(({ claim }) => keys.includes(claim));
}

export function claimBytesOf(pod: Pod, claims: readonly ClaimUse[]): number {
  return sum(claimsOf(pod, claims).map(({ usedBytes }) => usedBytes));
}

/**
 * A claim above its request comes before priority, even a critical one, because any tenant can choose that.
 * @param lackingBytes how far the disk is below the threshold
 * @returns with the claim that the pod is stopped for, if any
 */
export function chooseDiskVictim(
  pods: readonly PodUse[],
  claims: readonly ClaimUse[],
  lackingBytes: number,
): { readonly pod: Pod; readonly claim?: ClaimUse } | undefined {
  const [overgrown] = pods
    .filter(({ pod }) => !isStatic(pod))
    .flatMap(({ pod }) => claimsOf(pod, claims).map((claim) => ({ pod, claim })))
    .filter(({ claim }) => excessOf(claim) > 0)
    .sort((left, right) => excessOf(right.claim) - excessOf(left.claim));
  if (overgrown !== undefined) return overgrown;
  const isExplained = sum(claims.map(excessOf)) > Math.max(0, lackingBytes);
  const candidates = pods.filter(
    (use) => !isExplained || Math.max(use.growthBytes, use.ephemeralBytes) >= notableBytes,
  );
  const used = new Map(candidates.map(({ pod, ephemeralBytes }) => [pod, ephemeralBytes + claimBytesOf(pod, claims)]));
  const pod = chooseVictim([...used.keys()], "ephemeral-storage", (candidate) => used.get(candidate) ?? 0);
  return pod && { pod };
}

/** The lines of `localPath.fillingAnnotation`, the largest claim first. */
export function fillingClaims(claims: readonly ClaimUse[], diskBytes: number): readonly string[] {
  return claims
    .filter((use) => excessOf(use) > 0 || use.usedBytes >= reportedShareMin * diskBytes)
    .sort((left, right) => right.usedBytes - left.usedBytes)
    .slice(0, reportedMax)
    .map(describeClaim);
}

/** Rounded, so that the Node is not written for each change. */
export function describeClaim({ claim, usedBytes, usedInodes, requestedBytes }: ClaimUse): string {
  const rounded = (value: number): number => Number(value.toPrecision(3));
  const size = (bytes: number): string =>
    bytes >= 2 ** 30 ? `${rounded(bytes / 2 ** 30)}Gi` : `${rounded(bytes / 2 ** 20)}Mi`;
  const used = usedInodes === undefined ? size(usedBytes) : `${rounded(usedInodes)} files`;
  return `${claim} has ${used} and requested ${size(requestedBytes)}`;
}
