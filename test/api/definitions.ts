// Creates CRDs for the conformance tests, waits until they are served, and deletes them.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import type { ApiClient } from "./api-client.ts";
import { until } from "../support/until.ts";

export const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const servedMs = 30_000;
/** A schema that accepts any object. */
export const anySchema: JsonObject = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

export interface DefinitionOptions {
  readonly group?: string;
  /** Default: `word`, capitalized. */
  readonly kind?: string;
  /** All are served, and the first is the storage version. */
  readonly versions?: readonly string[];
  readonly schema?: JsonObject;
  readonly labels?: JsonObject;
  readonly namespaced?: boolean;
  readonly selectableFields?: readonly JsonObject[];
}

export interface Definition {
  readonly name: string;
  readonly path: string;
  readonly group: string;
  readonly kind: string;
  readonly plural: string;
  /** `apiVersion` and `collection` refer to the first version. The path has no namespace. */
  readonly apiVersion: string;
  readonly collection: string;
  readonly object: JsonObject;
}

/** Resolves once discovery lists every version. @param word the kind's name in lower case, unique for each test */
export async function define(api: ApiClient, word: string, options: DefinitionOptions = {}): Promise<Definition> {
  const { group = "mygroup.example.com", versions = ["v1beta1"], schema = anySchema, labels = {} } = options;
  const { selectableFields = [] } = options;
  const kind = options.kind ?? word.charAt(0).toUpperCase() + word.slice(1);
  const plural = `${word}s`;
  const name = `${plural}.${group}`;
  const spec = {
    group,
    scope: options.namespaced === true ? "Namespaced" : "Cluster",
    names: { plural, singular: word, kind, listKind: `${kind}List` },
    versions: versions.map((version, i) => ({
      name: version,
      served: true,
      storage: i === 0,
      schema: { openAPIV3Schema: schema },
      ...(selectableFields.length === 0 ? {} : { selectableFields }),
    })),
  };
  const definition = { apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition" };
  await api.create(definitions, { ...definition, metadata: { name, labels }, spec });
  for (const version of versions) await isServed(api, group, version, plural);
  const apiVersion = `${group}/${versions[0] ?? ""}`;
  const path = `${definitions}/${name}`;
  const collection = `/apis/${apiVersion}/${plural}`;
  return { name, path, group, kind, plural, apiVersion, collection, object: await api.get(path) };
}

async function isServed(api: ApiClient, group: string, version: string, plural: string): Promise<void> {
  await until(`${plural}.${group} in ${version}`, servedMs, async () => {
    const { body } = await api.call("GET", `/apis/${group}/${version}`);
    const resources = (body["resources"] ?? []) as readonly JsonObject[];
    return resources.some((resource) => resource["name"] === plural) || undefined;
  });
}

/** Deletes it and waits until it is gone. */
export async function undefine(t: Test, api: ApiClient, { name, path }: Definition): Promise<void> {
  await api.delete(path);
  await api.untilGone(path);
  t.pass(`${name} is deleted`);
}
