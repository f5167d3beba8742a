// Cordons and drains a node with the caller's own permissions, and waits until its volumes have followed their pods.
import { describeRemaining, hasStatus, NodeDrain } from "@triarch/cluster-api";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import { durationText, OperationError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import { BlockedWatch } from "./blocked-watch.ts";
import type { MaintenanceOptions } from "./maintenance.ts";

type Remaining = Parameters<typeof describeRemaining>[0][number];

const retryIntervalMs = 1_000;

export async function cordonNode(client: KubeClient, name: string, unschedulable: boolean): Promise<void> {
  await client.patch(resourceRefs.nodes, { name }, { spec: { unschedulable } }, { type: "merge" });
}

/** Resolves when only the pods of DaemonSets and static pods remain. The node stays cordoned whatever happens. */
export async function drainNode(
  client: KubeClient,
  name: string,
  {
    timeoutMs,
    progress,
    signal,
    remedy = "correct that and drain it again, or use `kubectl drain`, which accepts the downtime",
    ...options
  }: MaintenanceOptions & { readonly remedy?: string },
  { platform }: WithPlatform,
): Promise<void> {
  await cordonNode(client, name, true);
  const deadlineMs = platform.clock.monotonicMs() + timeoutMs;
  const [drain, watch] = [new NodeDrain(name), new BlockedWatch(platform.clock)];
  await progress.step(`Draining ${name}`, async (step) => {
    for (;;) {
      signal?.throwIfAborted();
      const pods = await drain.evict(client, platform.clock, options);
      // A 409 says that the pod was replaced, or that its budget has just changed.
      const failed = pods.find(({ reason, error }) => reason === "failed" && !hasStatus(error, 409));
      if (failed !== undefined) throw failed.error;
      if (pods.length === 0) return;
      const remaining = describeRemaining(pods.map(withBudgetName));
      if (watch.hasLasted(pods.some(({ reason }) => reason === "blocked")))
        throw new OperationError("rejected", `${name} is cordoned, and cannot be drained: ${remaining}`, { remedy });
      if (platform.clock.monotonicMs() > deadlineMs)
        throw new OperationError("timeout", `${name} is not drained after ${durationText(timeoutMs)}: ${remaining}`, {
          remedy: "check their disruption budgets and `triarch volume list`, and drain it again",
        });
      step.detail(remaining);
      await platform.timers.sleep(retryIntervalMs, { signal });
    }
  });
}

/** The message of a rejected eviction is the same for every budget. Only its causes name the budget. */
function withBudgetName(pod: Remaining): Remaining {
  const causes = pod.error instanceof ApiError ? pod.error.status.details?.causes : undefined;
  const message = causes?.find(({ reason }) => reason === "DisruptionBudget")?.message;
  return message === undefined ? pod : { ...pod, message };
}
