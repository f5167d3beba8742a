// Which writes may exceed the store's quota. Freeing space takes writes too: an object is marked before it is deleted,
// finalizers are removed, and the controllers that do so hold Leases. The store bounds each reserve.
import type { JsonObject } from "@triarch/apimachinery";
import type { SpaceReserve } from "@triarch/etcd-server/internal";
import type { StoredResource } from "./types.ts";

const controlLeaseNamespaces: ReadonlySet<unknown> = new Set(["kube-system", "kube-node-lease"]);

/**
 * @param current undefined for a create
 * @returns undefined for an ordinary write
 */
export function reserveFor(
  { group, resource }: Pick<StoredResource, "group" | "resource">,
  current: JsonObject | undefined,
  next: JsonObject,
): SpaceReserve | undefined {
  const isLease = group === "coordination.k8s.io" && resource === "leases";
  if (isLease && controlLeaseNamespaces.has(metadataOf(next)["namespace"])) return "control";
  if (current === undefined) return undefined;
  const reserve = group === "" && resource === "namespaces" && isTerminating(next) ? "control" : "cleanup";
  if (isTerminating(next) && !isTerminating(current)) return reserve;
  // The Job controller records a pod in the Job's status before it removes the pod's finalizer.
  const isJob = group === "batch" && resource === "jobs";
  const isDeletionStep = isTerminating(next) || isJob || blockerCount(next) < blockerCount(current);
  return isDeletionStep && ownSize(next) <= ownSize(current) ? reserve : undefined;
}

/** Finalizers delay the object's own deletion, and owner references that of an owner which orphans it. */
function blockerCount(object: JsonObject): number {
  const { finalizers, ownerReferences } = metadataOf(object);
  const lengthOf = (list: unknown): number => (Array.isArray(list) ? list.length : 0);
  return lengthOf(finalizers) + lengthOf(ownerReferences);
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
