// Sends one write to both servers: a create, or an update of an object that both have stored.
import { setTimeout as sleep } from "node:timers/promises";
import type { JsonObject } from "@triarch/apimachinery";
import { type ApiResponse, type Both, isSuccess, onBoth, type Send } from "../client.ts";
import { edited, isObject, shown, stringAt } from "../documents.ts";
import type { Update } from "../generate/seeds.ts";
import { type Resource, versionPath } from "../surface/discovery.ts";
import { type Encoding, protobufBody } from "./encoding.ts";

/** A resource on both servers. */
export interface Target {
  readonly servers: Both<Send>;
  readonly resource: Resource;
}

export interface Exchange {
  /** The object that Kubernetes got. */
  readonly sent: JsonObject;
  /** JSON if the write was meant as protobuf, but our encoder cannot express it. */
  readonly encoding: Encoding;
  /** What our encoder cannot express. */
  readonly inexpressible: readonly string[];
  readonly responses: Both<ApiResponse>;
}

export interface Stored {
  /** The object as Kubernetes last returned it. */
  current(): JsonObject;
  /** Each server gets the edits on top of its own copy, which has its own uid and allocations. */
  update(update: Update, encoding: Encoding): Promise<Exchange>;
  /** Stores an update as JSON. */
  commit(update: Update): Promise<void>;
  /** Reads the object again. The first call waits for the servers' own controllers to write its status. */
  refresh(): Promise<void>;
}

const dryRun = "?dryRun=All";
const settleMs = 300;

/** Each resource has its own namespace, so that a stored quota or limit range affects no other kind. */
function collectionPath({ apiVersion, name, namespaced }: Resource): string {
  return `${versionPath(apiVersion)}${namespaced ? `/namespaces/${name}` : ""}/${name}`;
}

export async function prepareNamespace({ servers, resource }: Target): Promise<void> {
  if (!resource.namespaced) return;
  const accounts = `/api/v1/namespaces/${resource.name}/serviceaccounts`;
  for (const [path, name] of [["/api/v1/namespaces", resource.name] as const, [accounts, "default"] as const]) {
    await onBoth(async (side) => {
      const response = await servers[side]({ method: "POST", path, body: { metadata: { name } } });
      if (isSuccess(response) || response.status === 409) return;
      throw new Error(`${side} rejected POST ${path}, which the comparison needs: ${shown(response.body)}`);
    });
  }
}

export function dryCreate(target: Target, object: JsonObject, encoding: Encoding): Promise<Exchange> {
  const path = collectionPath(target.resource) + dryRun;
  return exchange(target, { method: "POST", path, encoding }, { kubernetes: object, triarch: object });
}

/**
 * Creates the object, calls `use` and deletes the object.
 *
 * @param use gets no `stored` unless both servers accepted the object
 */
export async function withStored<T>(
  target: Target,
  object: JsonObject,
  use: (created: Exchange, stored: Stored | undefined) => Promise<T>,
): Promise<T> {
  const collection = collectionPath(target.resource);
  const request = { method: "POST", path: collection, encoding: "json" } as const;
  const created = await exchange(target, request, { kubernetes: object, triarch: object });
  const { kubernetes, triarch } = created.responses;
  const pathOf = ({ body }: ApiResponse): string =>
    `${collection}/${encodeURIComponent(stringAt(body, "metadata", "name"))}`;
  try {
    const isStored = isSuccess(kubernetes) && isSuccess(triarch);
    return await use(created, isStored ? storedObject(target, pathOf(kubernetes), created.responses) : undefined);
  } finally {
    await onBoth(async (side) => {
      if (isSuccess(created.responses[side])) await remove(target.servers[side], pathOf(created.responses[side]));
    });
  }
}

function storedObject(target: Target, path: string, created: Both<ApiResponse>): Stored {
  const copies = { kubernetes: {} as JsonObject, triarch: {} as JsonObject };
  const keep = (responses: Both<ApiResponse>): void => {
    for (const side of ["kubernetes", "triarch"] as const) {
      const response = responses[side];
      if (isSuccess(response) && isObject(response.body)) copies[side] = response.body;
    }
  };
  const put = ({ subresource, edits }: Update, encoding: Encoding, query: string): Promise<Exchange> =>
    exchange(
      target,
      { method: "PUT", path: `${path}${subresource === "" ? "" : `/${subresource}`}${query}`, encoding },
      { kubernetes: edited(copies.kubernetes, edits), triarch: edited(copies.triarch, edits) },
    );
  let isSettled = false;
  keep(created);
  return {
    current: () => copies.kubernetes,
    update: (update, encoding) => put(update, encoding, dryRun),
    commit: async (update) => keep((await put(update, "json", "")).responses),
    refresh: async () => {
      if (!isSettled) await sleep(settleMs);
      isSettled = true;
      keep(await onBoth((side) => target.servers[side]({ method: "GET", path })));
    },
  };
}

async function exchange(
  { servers, resource }: Target,
  { method, path, encoding }: { readonly method: "POST" | "PUT"; readonly path: string; readonly encoding: Encoding },
  objects: Both<JsonObject>,
): Promise<Exchange> {
  const encoded =
    encoding === "json" ? [] : [objects.kubernetes, objects.triarch].map((o) => protobufBody(resource, o));
  const inexpressible = [...new Set(encoded.flatMap((body) => (body instanceof Uint8Array ? [] : body)))];
  const [kubernetes, triarch] = encoded;
  const bodies = kubernetes instanceof Uint8Array && triarch instanceof Uint8Array ? { kubernetes, triarch } : objects;
  const responses = await onBoth((side) => servers[side]({ method, path, body: bodies[side] }));
  return { sent: objects.kubernetes, encoding: bodies === objects ? "json" : "protobuf", inexpressible, responses };
}

/** No controller runs, so this removes the finalizers too. */
async function remove(send: Send, path: string): Promise<void> {
  await send({ method: "DELETE", path: `${path}?gracePeriodSeconds=0&propagationPolicy=Background` });
  const patched = await send({ method: "PATCH", path, body: { metadata: { finalizers: null } } });
  if (patched.status === 404) return;
  if (stringAt(patched.body, "kind") === "Namespace" && isObject(patched.body)) {
    await send({ method: "PUT", path: `${path}/finalize`, body: { ...patched.body, spec: {} } });
  }
  const { status } = await send({ method: "GET", path });
  if (status === 404) return;
  throw new Error(`${path} is still stored and would affect later objects; try another --seed: ${shown(patched.body)}`);
}
