// A cluster at work: tenants come and go under ever new names, so the live data stays small while the past grows.
// Each creates a namespace, a CRD, a Secret, a Service and a Deployment, waits for its pods, and deletes all of it.
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { Deployment } from "@triarch/apimachinery";
import { ApiError, resourceRefs, type KubeClient, type KubeObject, type ResourceRef } from "@triarch/client";

export interface TenantLoad {
  readonly client: KubeClient;
  /** Begins every name. */
  readonly prefix: string;
  readonly atOnce: number;
  readonly podsEach: number;
  readonly container: { readonly image: string; readonly command?: readonly string[] };
  /** Without nodes, pods are created but never become ready. */
  readonly awaits: "replicas" | "readyReplicas";
  /** Called before each tenant with the number that have started. */
  readonly continues: (started: number) => boolean;
  readonly onDone?: (finished: number) => void;
}

const secretBytes = 20_000;
const pollMs = 500;
const stepTimeoutMs = 1_200_000;
const { namespaces, secrets, services, deployments } = resourceRefs;
export const definitions: ResourceRef = {
  group: "apiextensions.k8s.io",
  version: "v1",
  resource: "customresourcedefinitions",
  namespaced: false,
  kind: "CustomResourceDefinition",
};

/** @returns the number of tenants. @throws Error if a step of one does not succeed in time */
export async function runTenants(load: TenantLoad): Promise<number> {
  let [started, finished] = [0, 0];
  const runInTurn = async (): Promise<void> => {
    while (load.continues(started)) {
      started += 1;
      await runTenant(load, `${load.prefix}-${started}`);
      finished += 1;
      load.onDone?.(finished);
    }
  };
  await Promise.all(Array.from({ length: load.atOnce }, runInTurn));
  return finished;
}

async function runTenant(load: TenantLoad, namespace: string): Promise<void> {
  const { client } = load;
  const definition = definitionOf(namespace);
  const metadata = { namespace, name: "app" };
  const labels = { app: namespace };
  await create(client, namespaces, { metadata: { name: namespace } });
  await create(client, definitions, definition);
  await create(client, secrets, { metadata, data: { value: randomBytes(secretBytes).toString("base64") } });
  await create(client, services, { metadata, spec: { selector: labels, ports: [{ port: 80, targetPort: 8080 }] } });
  const spec = { terminationGracePeriodSeconds: 1, containers: [{ name: "app", ...load.container }] };
  await create(client, deployments, {
    metadata,
    spec: { replicas: load.podsEach, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
  await repeat(`the pods of ${namespace}`, async () => {
    const { status } = await client.get<Deployment>(deployments, metadata);
    return status?.[load.awaits] === load.podsEach;
  });
  await Promise.all([remove(client, definitions, definition.metadata.name), remove(client, namespaces, namespace)]);
}

function definitionOf(tenant: string): KubeObject & { metadata: { name: string }; spec: object } {
  const group = `${tenant}.example.com`;
  const spec = { type: "object", properties: { size: { type: "integer" }, colour: { type: "string" } } };
  const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
  return {
    metadata: { name: `widgets.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural: "widgets", singular: "widget", kind: "Widget" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}

function create<T extends KubeObject>(client: KubeClient, ref: ResourceRef, object: T): Promise<void> {
  return repeat(`creating ${ref.resource} ${object.metadata?.name}`, async () => {
    await failsWith("AlreadyExists", client.create(ref, object));
    return true;
  });
}

async function remove(client: KubeClient, ref: ResourceRef, name: string): Promise<void> {
  await repeat(`deleting ${ref.resource} ${name}`, async () => {
    await failsWith("NotFound", client.delete(ref, { name }));
    return true;
  });
  await repeat(`the end of ${ref.resource} ${name}`, () => failsWith("NotFound", client.get(ref, { name })));
}

async function failsWith(reason: string, request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return false;
  } catch (error) {
    if (error instanceof ApiError && error.reason === reason) return true;
    throw error;
  }
}

/** Errors are retried, because drills run beside the tenants. */
async function repeat(what: string, isDone: () => Promise<boolean>): Promise<void> {
  const giveUpMs = performance.now() + stepTimeoutMs;
  let cause: unknown;
  while (performance.now() < giveUpMs) {
    try {
      if (await isDone()) return;
    } catch (error) {
      cause = error;
    }
    await delay(pollMs);
  }
  throw new Error(`timed out waiting for ${what}`, { cause });
}
