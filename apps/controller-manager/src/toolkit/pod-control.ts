// Creates and deletes pods in batches, with the events that Kubernetes records.
import type { Pod } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { nameOf } from "@triarch/reconcile";
import { isNamespaceTerminating, settleAll } from "./errors.ts";
import type { OwnerControl } from "./owner-control.ts";

const batchMax = 64;

/** Batches double from `firstBatch` and stop at a failure, so an exhausted quota costs one request, not hundreds. */
export async function slowStart<T>(
  items: readonly T[],
  act: (item: T) => Promise<unknown>,
  firstBatch = 1,
): Promise<void> {
  for (let done = 0, size = firstBatch; done < items.length; done += size, size = Math.min(batchMax, size * 2)) {
    await settleAll(items.slice(done, done + size).map(act));
  }
}

/** Full batches from the start, for requests that are expected to succeed. */
export function inBatches<T>(items: readonly T[], act: (item: T) => Promise<unknown>): Promise<void> {
  return slowStart(items, act, batchMax);
}

/** @throws the first failure; later batches are not attempted */
export function createPods(control: OwnerControl, pods: readonly Pod[]): Promise<void> {
  return slowStart(pods, async (pod) => {
    try {
      const created = await control.create(resourceRefs.pods, pod);
      control.event("Normal", "SuccessfulCreate", `Created pod: ${nameOf(created)}`);
    } catch (error) {
      if (!isNamespaceTerminating(error))
        control.event("Warning", "FailedCreate", `Error creating: ${messageOf(error)}`);
      throw error;
    }
  });
}

/** @throws the first failure; later batches are not attempted */
export function deletePods(control: OwnerControl, pods: readonly Pod[]): Promise<void> {
  return inBatches(pods, async (pod) => {
    try {
      await control.delete(resourceRefs.pods, pod);
      control.event("Normal", "SuccessfulDelete", `Deleted pod: ${nameOf(pod)}`);
    } catch (error) {
      control.event("Warning", "FailedDelete", `Error deleting: ${messageOf(error)}`);
      throw error;
    }
  });
}
