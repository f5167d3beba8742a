// Builds the legacy and aggregated discovery documents of the served resources, in kube-apiserver's format.
import type { JsonObject } from "@triarch/apimachinery";
import { resourcesOf, type ServedRelease } from "../schema/additions.ts";
import { contentHash } from "../schema/content-hash.ts";
import type { ResourceInfo, SubresourceInfo } from "../schema/resource-info.ts";
import { apiVersionOf } from "../schema/resources.ts";
import { byPriority, remoteEntry, type RemoteVersion } from "./remote-versions.ts";

/**
 * `GET /api`.
 *
 * @param serverAddress the host and port that the client connected to
 */
export function coreVersions(serverAddress: string): JsonObject {
  return {
    kind: "APIVersions",
    versions: versionsOf("", resourcesOf("current"), []),
    serverAddressByClientCIDRs: [{ clientCIDR: "0.0.0.0/0", serverAddress }],
  };
}

/** Custom resources, which are served in addition to the built-in ones. */
type Added = readonly ResourceInfo[];
/** Group versions of aggregated API servers. They take precedence over a definition with the same group version. */
type Remote = readonly RemoteVersion[];

/** With SHA-256, custom resources have the same storage version hashes as in Kubernetes. */
type Digest = (text: string) => Uint8Array;

/** `GET /apis` */
export function groupList(added: Added = [], remote: Remote = [], release: ServedRelease = "current"): JsonObject {
  const served = [...resourcesOf(release), ...added];
  const groups = servedGroups(served, remote).map((group) => groupEntry(group, served, remote));
  return { kind: "APIGroupList", apiVersion: "v1", groups };
}

/** `GET /apis/GROUP`; `undefined` for a group that is not served */
export function groupDocument(
  group: string,
  added: Added = [],
  remote: Remote = [],
  release: ServedRelease = "current",
): JsonObject | undefined {
  const served = [...resourcesOf(release), ...added];
  if (!servedGroups(served, remote).includes(group)) return undefined;
  return { kind: "APIGroup", apiVersion: "v1", ...groupEntry(group, served, remote) };
}

/** `GET /api/v1` and `GET /apis/GROUP/VERSION`; `undefined` for a version that is not served */
export function resourceList(
  group: string,
  version: string,
  added: Added = [],
  digest: Digest = contentHash,
  release: ServedRelease = "current",
): JsonObject | undefined {
  const served = [...resourcesOf(release), ...added].filter((info) => info.group === group && info.version === version);
  const [first] = served;
  if (first === undefined) return undefined;
  const groupVersion = apiVersionOf(first);
  const rows = served.flatMap((info) => [
    resourceRow(info, digest),
    ...info.subresources.map((sub) => subresourceRow(info, sub)),
  ]);
  // The core group's document predates `apiVersion` and omits it.
  return { kind: "APIResourceList", ...(group === "" ? {} : { apiVersion: "v1" }), groupVersion, resources: rows };
}

/** `GET /api` or `GET /apis` for a client that accepts aggregated discovery. */
export function aggregatedDiscovery(
  root: "api" | "apis",
  added: Added = [],
  remote: Remote = [],
  release: ServedRelease = "current",
): JsonObject {
  const served = [...resourcesOf(release), ...added];
  const groups = root === "api" ? [""] : servedGroups(served, remote);
  return {
    kind: "APIGroupDiscoveryList",
    apiVersion: "apidiscovery.k8s.io/v2",
    metadata: {},
    items: groups.map((group) => ({
      metadata: group === "" ? {} : { name: group },
      versions: versionsOf(group, served, remote).map((version) => {
        const elsewhere = remote.find((candidate) => candidate.group === group && candidate.version === version);
        if (elsewhere !== undefined) return remoteEntry(elsewhere);
        const own = served.filter((info) => info.group === group && info.version === version);
        return { version, resources: own.map(aggregatedRow), freshness: "Current" };
      }),
    })),
  };
}

function servedGroups(served: readonly ResourceInfo[], remote: Remote): readonly string[] {
  const all = [...served, ...byPriority(remote)];
  return [...new Set(all.map(({ group }) => group))].filter((group) => group !== "");
}

/** Returns the preferred version first. */
function versionsOf(group: string, served: readonly ResourceInfo[], remote: Remote): readonly string[] {
  const all = [...served, ...byPriority(remote)];
  return [...new Set(all.filter((entry) => entry.group === group).map(({ version }) => version))];
}

function groupEntry(group: string, served: readonly ResourceInfo[], remote: Remote): JsonObject {
  const versions = versionsOf(group, served, remote).map((version) => ({
    groupVersion: `${group}/${version}`,
    version,
  }));
  return { name: group, versions, preferredVersion: versions[0] };
}

function resourceRow(info: ResourceInfo, digest: Digest): JsonObject {
  return {
    name: info.resource,
    singularName: info.singular,
    namespaced: info.namespaced,
    kind: info.kind,
    verbs: info.verbs,
    ...namesOf(info),
    ...(isStored(info) ? { storageVersionHash: storageVersionHash(info, digest) } : {}),
  };
}

/** The hash of a custom resource changes with its storage version, which signals a migrator to rewrite the objects. */
function storageVersionHash({ group, kind, storagePrefix, custom }: ResourceInfo, digest: Digest): string {
  if (custom === undefined) return contentHash(storagePrefix).toBase64();
  return digest(`${group}/${custom.storageVersion}/${kind}`).subarray(0, 8).toBase64();
}

/** Resources without the watch verb are virtual: reviews, bindings and component statuses. */
function isStored({ verbs }: ResourceInfo): boolean {
  return verbs.includes("watch");
}

function subresourceRow(info: ResourceInfo, subresource: SubresourceInfo): JsonObject {
  const isForeign = subresource.group !== info.group || subresource.version !== info.version;
  return {
    name: `${info.resource}/${subresource.name}`,
    singularName: "",
    namespaced: info.namespaced,
    ...(isForeign ? { group: subresource.group, version: subresource.version } : {}),
    kind: subresource.kind,
    verbs: subresource.verbs,
  };
}

function aggregatedRow(info: ResourceInfo): JsonObject {
  const subresources = info.subresources.map((sub) => ({
    subresource: sub.name,
    responseKind: responseKind(info, sub),
    verbs: sub.verbs,
  }));
  return {
    resource: info.resource,
    // Custom resources name their group and version. Built-in resources leave them empty.
    responseKind: info.custom === undefined ? { group: "", version: "", kind: info.kind } : kindOf(info),
    scope: info.namespaced ? "Namespaced" : "Cluster",
    singularResource: info.singular,
    verbs: info.verbs,
    ...namesOf(info),
    ...(subresources.length > 0 ? { subresources } : {}),
  };
}

/** An empty group and version mean those of the enclosing document. */
function responseKind(info: ResourceInfo, { group, version, kind }: SubresourceInfo): JsonObject {
  const isForeign = group !== info.group || version !== info.version;
  return isForeign ? { group, version, kind } : { group: "", version: "", kind };
}

function kindOf({ group, version, kind }: ResourceInfo): JsonObject {
  return { group, version, kind };
}

function namesOf(info: ResourceInfo): JsonObject {
  return {
    ...(info.shortNames.length > 0 ? { shortNames: info.shortNames } : {}),
    ...(info.categories.length > 0 ? { categories: info.categories } : {}),
  };
}
