// Slows the replacement of pods that kubelets reject. Without it, one bad template makes several failed pods a second.
// The failed pods are the only state, so a new leader continues the back-off, and deleting them ends it.
import type { Pod } from "@triarch/apimachinery";
import { backoffDelayMs } from "@triarch/base";
import { timeMs } from "./objects.ts";

/** A rejection after a race with another pod is normal. */
const freeRounds = 3;
const delayFirstMs = 2_000;
const delayMaxMs = 60_000;
const windowMs = 1_800_000;

/** @returns undefined if the missing pods may be created now */
export function rejectionBackoff(
  pods: readonly Pod[],
  missingCount: number,
  nowMs: number,
): { readonly leftMs: number; readonly message: string } | undefined {
  if (missingCount <= 0) return undefined;
  const ageMsOf = (pod: Pod): number => Math.abs(nowMs - timeMs(pod.metadata?.creationTimestamp));
  const rejected = pods
    .filter((pod) => isRejected(pod) && ageMsOf(pod) < windowMs)
    .sort((left, right) => ageMsOf(left) - ageMsOf(right));
  const [newest] = rejected;
  const rounds = Math.floor(rejected.length / missingCount);
  if (newest === undefined || rounds < freeRounds) return undefined;
  const leftMs = backoffDelayMs(rounds - freeRounds, { firstMs: delayFirstMs, maxMs: delayMaxMs }) - ageMsOf(newest);
  return leftMs > 0
    ? { leftMs, message: `Backing off after repeated rejections. ${newest.status?.message}` }
    : undefined;
}

/** The kubelet's words for a pod that does not fit its node. A node that is shutting down uses others. */
function isRejected({ status }: Pod): boolean {
  return status?.phase === "Failed" && status.message?.startsWith("Pod was rejected:") === true;
}
