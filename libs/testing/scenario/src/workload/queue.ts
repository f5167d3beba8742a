// An application that may move: a StatefulSet without volumes, with a pod on most nodes.
import { patienceSeconds } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import { idleContainer } from "./image.ts";

export const queueNamespace = "queue";
const setsPath = `/apis/apps/v1/namespaces/${queueNamespace}/statefulsets`;
const replicas = 5;

/** It may be repeated. */
export async function deployQueue({ server }: Site): Promise<void> {
  const labels = { app: "queue" };
  const spread = {
    maxSkew: 1,
    topologyKey: "kubernetes.io/hostname",
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector: { matchLabels: labels },
  };
  const pod = {
    terminationGracePeriodSeconds: 1,
    topologySpreadConstraints: [spread],
    containers: [{ name: "queue", ...idleContainer }],
  };
  const spec = {
    replicas,
    podManagementPolicy: "Parallel",
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod },
  };
  await server.ensure("/api/v1/namespaces", { metadata: { name: queueNamespace } });
  await server.ensure(setsPath, { metadata: { name: "queue" }, spec });
}

/** The node of each pod. */
export async function queueNodes({ server }: Site): Promise<readonly (string | undefined)[]> {
  const path = `/api/v1/namespaces/${queueNamespace}/pods`;
  const { items } = await server.api<{ items: { spec: { nodeName?: string } }[] }>("GET", path);
  return items.map(({ spec }) => spec.nodeName);
}

export function checkQueue(site: Site): Promise<void> {
  return site.time.within(patienceSeconds, "no dead end", async () => {
    const { status } = await site.server.api<{ status: { readyReplicas?: number } }>("GET", `${setsPath}/queue`);
    expect(status.readyReplicas === replicas, `the queue has ${status.readyReplicas ?? 0} ready pods`);
  });
}
