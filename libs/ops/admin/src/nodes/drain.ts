// Cordons and drains a node as kubectl does, with the caller's own permissions.
import { setTimeout as delay } from "node:timers/promises";
import type { Pod } from "@triarch/apimachinery";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import { needsEviction } from "@triarch/host";
import { durationText, OperationError } from "@triarch/operation";
import type { MaintenanceOptions } from "../lifecycle/maintenance.ts";

const retryIntervalMs = 1_000;
/** The pod is gone or replaced, or its disruption budget forbids the eviction for now. */
const passingCodes = [404, 409, 429];

export async function cordonNode(client: KubeClient, name: string, unschedulable: boolean): Promise<void> {
  await client.patch(resourceRefs.nodes, { name }, { spec: { unschedulable } }, { type: "merge" });
}

/** Resolves when only the pods of DaemonSets and static pods remain. The node stays cordoned whatever happens. */
export async function drainNode(
  client: KubeClient,
  name: string,
  { timeoutMs, progress, signal }: MaintenanceOptions,
): Promise<void> {
  await cordonNode(client, name, true);
  const deadlineMs = performance.now() + timeoutMs;
  await progress.step(`Draining ${name}`, async (step) => {
    for (;;) {
      const { items } = await client.list<Pod>(resourceRefs.pods, { fieldSelector: `spec.nodeName=${name}` });
      const pods = items.filter(needsEviction);
      if (pods.length === 0) return;
      const remaining = `${pods.length} pods remain, such as ${pods[0]?.metadata?.namespace}/${pods[0]?.metadata?.name}`;
      if (performance.now() > deadlineMs)
        throw new OperationError("timeout", `${name} is not drained after ${durationText(timeoutMs)}: ${remaining}`, {
          remedy: "check their disruption budgets, and drain it again",
        });
      step.detail(remaining);
      for (const pod of pods.filter(({ metadata }) => metadata?.deletionTimestamp === undefined)) {
        signal?.throwIfAborted();
        await evict(client, pod);
      }
      await delay(retryIntervalMs, undefined, { signal });
    }
  });
}

async function evict(client: KubeClient, pod: Pod): Promise<void> {
  const { namespace = "", name = "", uid } = pod.metadata ?? {};
  const metadata = { namespace, name };
  const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata, deleteOptions: { preconditions: { uid } } };
  await client.createSubresource(resourceRefs.pods, metadata, "eviction", eviction).catch((error: unknown) => {
    if (!(error instanceof ApiError && passingCodes.includes(error.code))) throw error;
  });
}
