// Cordons and drains a node as kubectl does, with the caller's own permissions.
import { evictPods, hasStatus } from "@triarch/cluster-api";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { durationText, OperationError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import type { MaintenanceOptions } from "./maintenance.ts";

const retryIntervalMs = 1_000;

export async function cordonNode(client: KubeClient, name: string, unschedulable: boolean): Promise<void> {
  await client.patch(resourceRefs.nodes, { name }, { spec: { unschedulable } }, { type: "merge" });
}

/** Resolves when only the pods of DaemonSets and static pods remain. The node stays cordoned whatever happens. */
export async function drainNode(
  client: KubeClient,
  name: string,
  { timeoutMs, progress, signal }: MaintenanceOptions,
  { platform }: WithPlatform,
): Promise<void> {
  await cordonNode(client, name, true);
  const deadlineMs = platform.clock.monotonicMs() + timeoutMs;
  await progress.step(`Draining ${name}`, async (step) => {
    for (;;) {
      signal?.throwIfAborted();
      const pods = await evictPods(client, name, platform.clock);
      // A 409 says that the pod was replaced, or that its budget has just changed.
      const failed = pods.find(({ reason, error }) => reason === "failed" && !hasStatus(error, 409));
      if (failed !== undefined) throw failed.error;
      if (pods.length === 0) return;
      const remaining = `${pods.length} pods remain, such as ${pods[0]?.namespace}/${pods[0]?.name}`;
      if (platform.clock.monotonicMs() > deadlineMs)
        throw new OperationError("timeout", `${name} is not drained after ${durationText(timeoutMs)}: ${remaining}`, {
          remedy: "check their disruption budgets, and drain it again",
        });
      step.detail(remaining);
      await platform.timers.sleep(retryIntervalMs, { signal });
    }
  });
}
