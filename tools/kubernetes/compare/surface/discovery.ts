// Reads the resources of a server from its discovery documents, and compares two such lists.
import type { JsonObject } from "@triarch/apimachinery";
import { type Both, read, type Send } from "../client.ts";
import { type Difference, single } from "../difference.ts";
import { isObject, listAt, shown, stringAt } from "../documents.ts";

export interface Resource {
  readonly apiVersion: string;
  /** The plural, followed by `/` and the name of a subresource if it is one. */
  readonly name: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly verbs: readonly string[];
  /** Its entry in the discovery document. */
  readonly entry: JsonObject;
}

export async function readResources(send: Send): Promise<readonly Resource[]> {
  const groups = listAt(await read(send, "/apis"), "groups");
  const versions = groups.flatMap((group) => listAt(group, "versions").map((entry) => stringAt(entry, "groupVersion")));
  const resources: Resource[] = [];
  for (const apiVersion of ["v1", ...versions.sort()]) {
    for (const entry of listAt(await read(send, versionPath(apiVersion)), "resources").filter(isObject)) {
      const verbs = listAt(entry, "verbs").map((verb) => stringAt(verb));
      const [name, kind] = [stringAt(entry, "name"), stringAt(entry, "kind")];
      resources.push({ apiVersion, name, kind, namespaced: entry["namespaced"] === true, verbs, entry });
    }
  }
  return resources;
}

export function versionPath(apiVersion: string): string {
  return apiVersion === "v1" ? "/api/v1" : `/apis/${apiVersion}`;
}

export function resourceId({ apiVersion, name }: Resource): string {
  return `${apiVersion} ${name}`;
}

/** The release's entries of the resources that both servers have. */
export function sharedResources({ kubernetes, triarch }: Both<readonly Resource[]>): readonly Resource[] {
  const served = new Set(triarch.map(resourceId));
  return kubernetes.filter((resource) => served.has(resourceId(resource)));
}

export function compareResources({ kubernetes, triarch }: Both<readonly Resource[]>): readonly Difference[] {
  const ours = new Map(triarch.map((resource) => [resourceId(resource), resource]));
  const theirs = new Set(kubernetes.map(resourceId));
  const changes = (resource: Resource): readonly string[] => {
    const own = ours.get(resourceId(resource))?.entry;
    if (own === undefined) return ["only in Kubernetes"];
    return [...new Set([...Object.keys(resource.entry), ...Object.keys(own)])]
      .filter((key) => shown(resource.entry[key]) !== shown(own[key]))
      .map((key) => `${key}: ${shown(resource.entry[key])} -> ${shown(own[key])}`);
  };
  const difference = (resource: Resource, text: string): Difference =>
    single("resources", resource.kind, `${resourceId(resource)}: ${text}`);
  return [
    ...kubernetes.flatMap((resource) => changes(resource).map((text) => difference(resource, text))),
    ...triarch.flatMap((resource) => (theirs.has(resourceId(resource)) ? [] : difference(resource, "only in triarch"))),
  ];
}
