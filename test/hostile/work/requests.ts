// Builders for the requests of the catalogue.
import { documentValuesMax, type JsonObject, type JsonValue } from "@triarch/apimachinery";

export interface WorkRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export interface WorkCase {
  readonly name: string;
  /** Of the last request. */
  readonly statusCode: number;
  /** The last one is measured, and the others prepare it. @param webhook the `clientConfig` of webhook.ts */
  requests(webhook: JsonObject): readonly WorkRequest[];
}

/** Just under the limit of a body, and that of the values that the main thread takes. */
export const fullBytes = 3 * 1024 * 1024 - 2_000;
export const fullValues = documentValuesMax - 200;

export const configMaps = "/api/v1/namespaces/default/configmaps";
export const pods = "/api/v1/namespaces/default/pods";
export const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

export function work(
  name: string,
  statusCode: number,
  requests: (webhook: JsonObject) => WorkRequest | readonly WorkRequest[],
): WorkCase {
  return { name, statusCode, requests: (webhook) => [requests(webhook)].flat() };
}

export function list<T>(count: number, itemOf: (index: number) => T): T[] {
  return Array.from({ length: Math.floor(count) }, (_, index) => itemOf(index));
}

export function map(count: number, value: JsonValue, prefix = "k"): JsonObject {
  return Object.fromEntries(list(count, (index) => [prefix + index.toString(36), value]));
}

export function nested(depth: number, innermost: JsonValue, wrap = (a: JsonValue): JsonValue => ({ a })): JsonValue {
  return list(depth, () => 0).reduce<JsonValue>((inner) => wrap(inner), innermost);
}

/** `unit` repeated until the body is full. */
export function filled(start: string, unit: string, end: string): string {
  return start + unit.repeat(Math.floor(fullBytes / unit.length)) + end;
}

type Body = JsonValue | Uint8Array;

export function withBody(method: WorkRequest["method"], path: string, type: string, body: Body): WorkRequest {
  const encoded = typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body);
  return { method, path, headers: { "content-type": `application/${type}` }, body: encoded };
}

export function post(path: string, body: Body, type = "json"): WorkRequest {
  return withBody("POST", path, type, body);
}

export function put(path: string, body: Body): WorkRequest {
  return withBody("PUT", path, "json", body);
}

export function patch(path: string, type: "json" | "merge" | "strategic-merge", body: Body): WorkRequest {
  return withBody("PATCH", path, `${type}-patch+json`, body);
}

export function apply(path: string, manager: string, body: Body): WorkRequest {
  return withBody("PATCH", `${path}?fieldManager=${manager}`, "apply-patch+yaml", body);
}

export function configMap(name: string, data: JsonValue, metadata: JsonObject = {}): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, ...metadata }, data };
}

export function pod(name: string, container: JsonObject, spec: JsonObject = {}): JsonObject {
  const containers = [{ name: "c", image: "i", ...container }];
  return { apiVersion: "v1", kind: "Pod", metadata: { name }, spec: { containers, ...spec } };
}

/** A CRD of the kind `Thing` in a group of its own. */
export function definition(group: string, spec: JsonValue): JsonObject {
  const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `things.${group}.test` },
    spec: {
      group: `${group}.test`,
      scope: "Cluster",
      names: { plural: "things", kind: "Thing" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}

export function things(group: string): string {
  return `/apis/${group}.test/v1/things`;
}

export function thing(group: string, spec: JsonValue): JsonObject {
  return { apiVersion: `${group}.test/v1`, kind: "Thing", metadata: { name: "t" }, spec };
}

/** Defines `Thing`, waits until it is served, and creates one. */
export function createThing(group: string, schema: JsonValue, spec: JsonValue): readonly WorkRequest[] {
  const served: WorkRequest = { method: "GET", path: things(group) };
  return [post(definitions, definition(group, schema)), served, post(things(group), thing(group, spec))];
}
