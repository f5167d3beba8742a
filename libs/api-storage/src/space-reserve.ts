// Which writes may exceed the store's quota. Freeing space takes writes too: an object is marked before it is deleted,
// finalizers are removed, and the controllers that do so hold Leases. The store bounds each reserve.
import type { JsonObject } from "@triarch/api";
import type { SpaceReserve } from "@triarch/etcd-server";
import type { StoredResource } from "./types.ts";

const controlLeaseNamespaces: ReadonlySet<unknown> = new Set(["kube-system", "kube-node-lease"]);

/** @param current undefined for a create. @returns undefined for an ordinary write */
export function reserveFor(
  { group, resource }: Pick<StoredResource, "group" | "resource">,
  current: JsonObject | undefined,
  next: JsonObject,
): SpaceReserve | undefined {
  const isLease = group === "coordination.k8s.io" && resource === "leases";
  if (isLease && controlLeaseNamespaces.has(metadataOf(next)["namespace"])) return "control";
  if (current === undefined || !isTerminating(next)) return undefined;
  if (isTerminating(current) && ownSize(next) > ownSize(current)) return undefined;
  return group === "" && resource === "namespaces" ? "control" : "cleanup";
}

function metadataOf(object: JsonObject): JsonObject {
  return object["metadata"] as JsonObject;
}

function isTerminating(object: JsonObject): boolean {
  return typeof metadataOf(object)["deletionTimestamp"] === "string";
}

/** The size without the parts that grow by themselves when a kubelet or a controller reports progress. */
function ownSize(object: JsonObject): number {
  const generated = { managedFields: undefined, resourceVersion: undefined, generation: undefined };
  return JSON.stringify({ ...object, status: undefined, metadata: { ...metadataOf(object), ...generated } }).length;
}
