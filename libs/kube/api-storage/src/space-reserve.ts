// Which writes may exceed the store's quota. Freeing space takes writes too: an object is marked before it is deleted,
// finalizers are removed, and the controllers that do so hold Leases. And a full store must not keep a pod from being
// stopped, moved or restarted. The store bounds each reserve, and `SharedReserve` each account's part of "shared".
import { guardNamespace, listAt, objectAt, rosterName, textAt, type JsonObject } from "@triarch/apimachinery";
import type { SpaceReserve } from "@triarch/etcd-server";
import type { StoredResource } from "./types.ts";

const controlLeaseNamespaces: ReadonlySet<unknown> = new Set(["kube-system", "kube-node-lease"]);

/** Enough for a binding, a finalizer or the annotations of a controller. */
const growthBytesMax = 4096;

type Resource = Pick<StoredResource, "group" | "resource">;

/**
 * "any": created or changed. "update": changed, and hardly grows outside its status. "owned": the same, or created for a
 * controller. "status": nothing else grows, and the generation stays.
 */
type Writes = "any" | "owned" | "update" | "status";

/**
 * The resources whose writes stop, move or restart a pod. Those that only report on pods, lead clients to them or elect
 * their controllers are frequent, and have a separate account so that they cannot crowd out the rest.
 */
const podWrites: ReadonlyMap<string, readonly [Writes, "pods" | "reports"]> = new Map([
  ["/pods", ["owned", "pods"]],
  // Admission charges a new pod to its quota, and an eviction to its budget.
  ["/resourcequotas", ["status", "pods"]],
  ["policy/poddisruptionbudgets", ["status", "pods"]],
  // An ephemeral volume is created for each pod.
  ["/persistentvolumeclaims", ["owned", "pods"]],
  ["/persistentvolumes", ["any", "pods"]],
  ["storage.k8s.io/volumeattachments", ["any", "pods"]],
  ["storage.k8s.io/csinodes", ["any", "pods"]],
  ["resource.k8s.io/resourceclaims", ["owned", "pods"]],
  // A pod with such a volume does not start without its certificate.
  ["certificates.k8s.io/podcertificaterequests", ["any", "pods"]],
  ["/nodes", ["update", "pods"]],
  ["/endpoints", ["any", "reports"]],
  ["discovery.k8s.io/endpointslices", ["any", "reports"]],
  ["coordination.k8s.io/leases", ["update", "reports"]],
  ["/replicationcontrollers", ["status", "reports"]],
  ["apps/replicasets", ["status", "reports"]],
  ["apps/deployments", ["status", "reports"]],
  ["apps/statefulsets", ["status", "reports"]],
  ["apps/daemonsets", ["status", "reports"]],
]);

/**
 * The reserve that a write may use without an account.
 *
 * @param current undefined for a create
 * @returns undefined if there is none
 */
export function reserveFor(
  { group, resource }: Resource,
  current: JsonObject | undefined,
  next: JsonObject,
): SpaceReserve | undefined {
  const isLease = group === "coordination.k8s.io" && resource === "leases";
  if (isLease && controlLeaseNamespaces.has(metadataOf(next)["namespace"])) return "control";
  const { namespace, name } = metadataOf(next);
  if (group === "" && resource === "configmaps" && namespace === guardNamespace && name === rosterName)
    return "control";
  if (current === undefined) return undefined;
  if (group === "" && resource === "nodes" && healthOf(next) !== healthOf(current)) return "control";
  const reserve = group === "" && resource === "namespaces" && isTerminating(next) ? "control" : "cleanup";
  if (isTerminating(next) && !isTerminating(current)) return reserve;
  // The Job controller records a pod in the Job's status before it removes the pod's finalizer.
  const isJob = group === "batch" && resource === "jobs";
  const isDeletionStep = isTerminating(next) || isJob || blockerCount(next) < blockerCount(current);
  return isDeletionStep && ownSize(next) <= ownSize(current) ? reserve : undefined;
}

/**
 * The account that pays for a write to the reserve "shared". Each belongs to a namespace or a node. Who writes does not
 * matter: third-party schedulers, operators and CSI drivers take part, and a tenant spends only its own account.
 *
 * @returns undefined if the write may not use that reserve
 */
export function accountFor(resource: Resource, current: JsonObject | undefined, next: JsonObject): string | undefined {
  const [writes] = podWrites.get(`${resource.group}/${resource.resource}`) ?? [];
  if (writes !== undefined && isAmong(writes, current, next)) return accountOf(resource, next);
  return reserveFor(resource, current, next) === "cleanup" ? `cleanup ${ownerOf(resource, next)}` : undefined;
}

/** The account for an object that stops, moves or restarts pods. */
export function accountOf(resource: Resource, object: JsonObject): string | undefined {
  const [, purpose] = podWrites.get(`${resource.group}/${resource.resource}`) ?? [];
  return purpose && `${purpose} ${ownerOf(resource, object)}`;
}

function isAmong(writes: Writes, current: JsonObject | undefined, next: JsonObject): boolean {
  if (writes === "any") return true;
  if (current === undefined) return writes === "owned" && hasController(next);
  if (writes === "status") return ownSize(next) <= ownSize(current) && generationOf(next) === generationOf(current);
  return ownSize(next) <= ownSize(current) + growthBytesMax;
}

function ownerOf({ resource }: Resource, object: JsonObject): string {
  const spec = objectAt(object, "spec");
  const namespace = textAt(metadataOf(object), "namespace") || textAt(objectAt(spec ?? {}, "claimRef"), "namespace");
  if (namespace !== "") return `namespace ${namespace}`;
  // A tenant's volume is attached again and again without stalling another on the same node.
  if (resource === "volumeattachments")
    return `volume ${textAt(objectAt(spec ?? {}, "source"), "persistentVolumeName")}`;
  return ["nodes", "csinodes"].includes(resource) ? `node ${textAt(metadataOf(object), "name")}` : "cluster";
}

function hasController(object: JsonObject): boolean {
  return listAt(metadataOf(object), "ownerReferences").some((owner) => (owner as JsonObject)["controller"] === true);
}

/** What decides whether pods may be on a Node. Its heartbeats, images and volumes change more often. */
function healthOf(node: JsonObject): string {
  const conditions = listAt(objectAt(node, "status") ?? {}, "conditions") as readonly JsonObject[];
  const { taints, unschedulable } = objectAt(node, "spec") ?? {};
  return JSON.stringify([taints, unschedulable, conditions.map(({ type, status, reason }) => [type, status, reason])]);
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

function generationOf(object: JsonObject): unknown {
  return metadataOf(object)["generation"];
}

/** The size without the parts that grow by themselves when a kubelet or a controller reports progress. */
function ownSize(object: JsonObject): number {
  const generated = { managedFields: undefined, resourceVersion: undefined, generation: undefined };
  return JSON.stringify({ ...object, status: undefined, metadata: { ...metadataOf(object), ...generated } }).length;
}
