// Fills a cluster for the wide benchmark.
import { setTimeout as delay } from "node:timers/promises";
import type { ApiClient } from "./api-client.ts";
import * as objects from "./objects.ts";
import type { Scale } from "./operation.ts";

export const namespace = "shop";
/** Writes go here, so that they do not change what the reads list. */
export const scratch = "scratch";
export const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
export const rbac = "/apis/rbac.authorization.k8s.io/v1";
export const mergePatch = "application/merge-patch+json";
export const strategicPatch = "application/strategic-merge-patch+json";

const prefixes: Readonly<Record<string, string>> = {
  deployments: "/apis/apps/v1",
  replicasets: "/apis/apps/v1",
  jobs: "/apis/batch/v1",
  leases: "/apis/coordination.k8s.io/v1",
  endpointslices: "/apis/discovery.k8s.io/v1",
  rolebindings: rbac,
  certificates: `/apis/${objects.group}/v1`,
};
const writersAtOnce = 16;
const pollMs = 5;
const pollsMax = 24_000;

export function pathOf(resource: string, inNamespace = namespace): string {
  return `${prefixes[resource] ?? "/api/v1"}/namespaces/${inNamespace}/${resource}`;
}

export async function populate(api: ApiClient, scale: Scale): Promise<void> {
  const fill = (count: number, path: string, make: (index: number) => object): Promise<void> =>
    createMany(api, path, count * scale, make);
  for (const name of [namespace, scratch]) await createNamespace(api, name);
  await createDefinition(api, "Certificate", 10);
  await createDefinition(api, "Prometheus", 20 * scale);
  await fill(20, definitions, (index) => objects.definition(`Kind${index}x`, 5));
  await fill(10, "/api/v1/nodes", (index) => objects.node(`node-${index}`));
  await fill(300, pathOf("pods"), (index) =>
    objects.pod(`pod-${index}`, `app-${index % (30 * scale)}`, `node-${index % (10 * scale)}`),
  );
  await inParallel(300 * scale, (index) => {
    const path = `${pathOf("pods")}/pod-${index}/status?fieldManager=kubelet`;
    return api.send({ method: "PATCH", path, contentType: strategicPatch, body: objects.podStatus(index) });
  });
  await fill(30, pathOf("deployments"), (index) => objects.deployment(`idle-${index}`));
  await fill(30, pathOf("services"), (index) => objects.service(`app-${index}`));
  await fill(20, pathOf("secrets"), (index) => objects.release(`old-${Math.floor(index / 10)}`, index % 10, 75_000));
  await fill(200, pathOf("events"), (index) => objects.event(`event-${index}`, `pod-${index >> 1}`, namespace));
  await fill(100, pathOf("certificates"), (index) => objects.certificate(`certificate-${index}`));
  await fill(300, `${rbac}/clusterrolebindings`, (index) => objects.binding(`user-${index}`, "ClusterRoleBinding"));
}

export function createMany(
  api: ApiClient,
  path: string,
  count: number,
  make: (index: number) => object,
): Promise<void> {
  return inParallel(count, (index) => api.send({ method: "POST", path, body: make(index) }));
}

/** Resolves once pods can be created in it. */
export async function createNamespace(api: ApiClient, name: string): Promise<void> {
  await api.send({ method: "POST", path: "/api/v1/namespaces", body: { metadata: { name } } });
  await untilStatus(api, `${pathOf("serviceaccounts", name)}/default`, 200);
}

/** Resolves once it is served. */
export async function createDefinition(api: ApiClient, kind: string, sections: number): Promise<void> {
  await api.send({ method: "POST", path: definitions, body: objects.definition(kind, sections) });
  await untilStatus(api, `/apis/${objects.group}/v1/${kind.toLowerCase()}s`, 200);
}

async function untilStatus(api: ApiClient, path: string, status: number): Promise<void> {
  for (let polls = 0; polls < pollsMax; polls++) {
    if ((await api.send({ path, expected: [200, 404, 429, 503] })).status === status) return;
    await delay(pollMs);
  }
  throw new Error(`${path} did not respond with ${status}`);
}

async function inParallel(count: number, work: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: writersAtOnce }, writer));
}
