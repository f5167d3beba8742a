// The scenario's writers. Each has one pod, which writes to a volume of its own for as long as it runs.
import type { Cloud } from "../site/cloud.ts";
import { patienceSeconds, type Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import {
  claimOf,
  ownerOf,
  ownerPaths,
  sharedVolumeOf,
  templateOf,
  writersNamespace,
  writersPath,
} from "./writer-objects.ts";

export interface Pod {
  readonly metadata: { readonly name: string; readonly namespace: string; readonly deletionTimestamp?: string };
  readonly status: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

/** The name of the pod's workload. */
export function workloadOf(pod: string): string {
  return pod.split("-")[0] ?? "";
}

/** It may be repeated. */
export async function deployWriters({ server, agent, writers, databases }: Site): Promise<void> {
  if (writers.size > 0) await server.ensure("/api/v1/namespaces", { metadata: { name: writersNamespace } });
  for (const [name, writer] of writers) {
    if (databases.has(name)) continue;
    if (writer.volume === "shared") await server.ensure("/api/v1/persistentvolumes", sharedVolumeOf(name, writer));
    await server.ensure(`${writersPath}/persistentvolumeclaims`, claimOf(name, writer));
    if (writer.owner !== "none") await server.ensure(ownerPaths[writer.owner], ownerOf(name, writer, agent.name));
  }
}

export async function writerPods({ server }: Site): Promise<readonly Pod[]> {
  return (await server.api<{ items: Pod[] }>("GET", `${writersPath}/pods`)).items;
}

/** Acts as the foreign controller, and as the user of a bare pod. Neither waits for a deleted pod to end. */
export async function replaceDeletedPods(site: Site): Promise<void> {
  const own = [...site.writers].filter(([, { owner }]) => owner === "foreign" || owner === "none");
  if (own.length === 0) return;
  const pods = await writerPods(site);
  const active = pods.filter(
    ({ metadata, status }) => metadata.deletionTimestamp === undefined && status.phase !== "Failed",
  );
  for (const [name, writer] of own) {
    if (active.some(({ metadata }) => workloadOf(metadata.name) === name)) continue;
    const ownerReferences = writer.owner === "foreign" ? [await foreignOwner(site, name)] : [];
    const { metadata, spec } = templateOf(name, writer, site.agent.name);
    // The name changes only after a response, so a request that arrives late creates no second pod.
    const number = site.model.podsCreated.get(name) ?? 0;
    await site.server.ensure(`${writersPath}/pods`, {
      metadata: { ...metadata, name: `${name}-${number}`, ownerReferences },
      spec,
    });
    site.model.podsCreated.set(name, number + 1);
  }
}

async function foreignOwner({ server }: Site, name: string): Promise<object> {
  const { metadata } = await server.api<{ metadata: { uid: string } }>("GET", `${ownerPaths.foreign}/${name}`);
  return { apiVersion: "v1", kind: "ConfigMap", name, uid: metadata.uid, controller: true };
}

/** The writer of each container that runs on these hosts, according to their machines. */
export async function writersOn(site: Site, hosts: readonly Host[]): Promise<readonly string[]> {
  const activities = await Promise.all(hosts.map(({ machine }) => machine.activities()));
  const running = activities.flat().filter(({ state }) => state === "running");
  return running.map(({ pod }) => workloadOf(pod)).filter((name) => site.writers.has(name));
}

/** The node that runs the most writers comes first, and of two with as many the agent. */
export async function nodesByWriters(site: Site, { nodes }: Cloud): Promise<readonly Host[]> {
  const counted = await Promise.all(
    nodes.map(async (host) => ({ host, count: (await writersOn(site, [host])).length })),
  );
  return counted.sort((a, b) => b.count - a.count || a.host.role.localeCompare(b.host.role)).map(({ host }) => host);
}

/** Promise 12: a pod that was stopped runs again. */
export function awaitWriters(site: Site, cloud: Cloud): Promise<void> {
  return site.time.within(patienceSeconds, "one writer", async () => {
    if (site.writers.size === 0) return;
    await replaceDeletedPods(site);
    const running = await writersOn(site, cloud.nodes);
    const pods = (await writerPods(site)).filter(({ status }) => status.phase !== "Failed");
    for (const name of site.writers.keys()) {
      const count = running.filter((other) => other === name).length;
      const own = pods.filter(({ metadata }) => workloadOf(metadata.name) === name);
      const described = JSON.stringify(own.map(({ metadata, status }) => [metadata.name, status]));
      // A pod that is being deleted would otherwise stop in the next round.
      const isSettled = own.length === 1 && own[0]?.metadata.deletionTimestamp === undefined;
      expect(count === 1 && isSettled, `${name} runs ${count} times in a healthy cluster; its pods: ${described}`);
    }
  });
}
