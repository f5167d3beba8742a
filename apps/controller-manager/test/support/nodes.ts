// Simulated nodes: registration and status.
import type { Node } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { nowOf } from "../../src/controller.ts";

/** Registers a Ready node. */
export async function addNode(
  client: KubeClient,
  clock: Clock,
  name: string,
  extraLabels: Record<string, string> = {},
): Promise<void> {
  const labels = { "kubernetes.io/hostname": name, "kubernetes.io/os": "linux", ...extraLabels };
  await client.create<Node>(resourceRefs.nodes, { metadata: { name, labels }, status: statusOf(clock, true) });
}

/** Posts a heartbeat. */
export async function reportNode(client: KubeClient, clock: Clock, name: string, ready: boolean): Promise<void> {
  await client.patch(
    resourceRefs.nodes,
    { name },
    { status: statusOf(clock, ready) },
    { type: "merge", subresource: "status" },
  );
}

function statusOf(clock: Clock, ready: boolean) {
  const lastHeartbeatTime = nowOf(clock).text;
  const condition = (type: string, status: string, reason: string) => ({
    type,
    status,
    reason,
    message: "sim",
    lastHeartbeatTime,
  });
  return {
    conditions: [
      ready ? condition("Ready", "True", "KubeletReady") : condition("Ready", "False", "KubeletNotReady"),
      condition("DiskPressure", "False", "KubeletHasNoDiskPressure"),
      condition("MemoryPressure", "False", "KubeletHasSufficientMemory"),
      condition("PIDPressure", "False", "KubeletHasSufficientPID"),
    ],
  };
}
