// An application with state: a StatefulSet on the agent that owns its claims. Each volume has a file that names its claim.
import { patienceSeconds } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import { idleContainer } from "./image.ts";

export const shopPath = "/api/v1/namespaces/shop";
const setsPath = "/apis/apps/v1/namespaces/shop/statefulsets";
const claims = ["data-db-0", "data-db-1", "data-db-2"];

/** It may be repeated. @throws Error until the claims are bound */
export async function deployShop(site: Site): Promise<void> {
  const { server, agent } = site;
  const labels = { app: "db" };
  const pod = {
    nodeSelector: { "kubernetes.io/hostname": agent.name },
    terminationGracePeriodSeconds: 0,
    containers: [{ name: "db", ...idleContainer, volumeMounts: [{ name: "data", mountPath: "/data" }] }],
  };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
  // Its pods select their node, so `status` would report that no other fits a standby.
  const optOut = site.databases.size > 0 && { annotations: { "triarch.dev/standby": "never" } };
  const spec = {
    replicas: claims.length,
    podManagementPolicy: "Parallel",
    persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod },
    volumeClaimTemplates: [{ metadata: { name: "data", ...optOut }, spec: claim }],
  };
  await server.ensure("/api/v1/namespaces", { metadata: { name: "shop" } });
  await server.ensure(setsPath, { metadata: { name: "db" }, spec });
  for (const name of claims) await fillVolume(site, name);
}

export async function fillVolume(site: Site, claim: string): Promise<void> {
  await site.agent.machine.write(await fileOf(site, claim), claim);
}

export function podPathOf(claim: string): string {
  return `${shopPath}/pods/${claim.slice("data-".length)}`;
}

export async function checkShop(site: Site): Promise<void> {
  await site.time.within(patienceSeconds, "no dead end", async () => {
    const { status } = await site.server.api<{ status: { readyReplicas?: number } }>("GET", `${setsPath}/db`);
    expect(status.readyReplicas === claims.length, `the StatefulSet has ${status.readyReplicas ?? 0} ready pods`);
  });
  await site.time.within(30, "writes", async () => {
    for (const name of claims) {
      const content = await site.agent.machine.read(await fileOf(site, name)).catch(() => undefined);
      expect(content === name, `the volume of ${name} lacks its data`);
    }
  });
}

export async function fileOf({ server }: Site, name: string): Promise<string> {
  const claim = await server.api<{ spec: { volumeName?: string } }>(
    "GET",
    `${shopPath}/persistentvolumeclaims/${name}`,
  );
  expect(claim.spec.volumeName !== undefined, `${name} is not bound`);
  const path = `/api/v1/persistentvolumes/${claim.spec.volumeName}`;
  // Release 0.3 provisions hostPath volumes.
  const { spec } = await server.api<{ spec: { local?: { path: string }; hostPath?: { path: string } } }>("GET", path);
  return `${(spec.local ?? spec.hostPath)?.path}/file`;
}
