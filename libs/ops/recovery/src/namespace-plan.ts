// Which objects of a namespace are recreated, in which order, and with which fields. No effects.
import {
  childOf,
  deepCopy,
  isObject,
  listAt,
  objectAt,
  textAt,
  type JsonObject,
  type MutableObject,
} from "@triarch/apimachinery";
import { metadataField, qualifiedName, type KeyResource } from "./stored-objects.ts";

export interface SavedObject {
  readonly resource: KeyResource;
  readonly object: JsonObject;
}

/** What pods depend on comes first; what could reject the other objects comes last. */
const kindOrder = [
  "Namespace",
  "ServiceAccount",
  "Secret",
  "ConfigMap",
  "Role",
  "RoleBinding",
  "NetworkPolicy",
  "PersistentVolumeClaim",
  "Service",
  "LimitRange",
  "*",
  "ResourceQuota",
];
const serverFields = ["uid", "resourceVersion", "creationTimestamp", "generation", "selfLink", "ownerReferences"];

/** `deployments.apps/web` */
export function labelOf({ resource, object }: SavedObject): string {
  return `${qualifiedName(resource)}/${metadataField(object, "name")}`;
}

/** The object's owner references. */
export function ownersOf(object: JsonObject): readonly JsonObject[] {
  return listAt(objectAt(object, "metadata") ?? {}, "ownerReferences").filter(isObject);
}

/** Every owner precedes its dependents, except within a cycle. */
export function inCreationOrder(saved: readonly SavedObject[]): readonly SavedObject[] {
  const byUid = new Map(saved.map((item) => [metadataField(item.object, "uid"), item]));
  const rank = ({ resource: { kind = "*" } }: SavedObject): number =>
    kindOrder.indexOf(kindOrder.includes(kind) ? kind : "*");
  const visited = new Set<SavedObject>();
  const ordered: SavedObject[] = [];
  const visit = (item: SavedObject | undefined): void => {
    if (item === undefined || visited.has(item)) return;
    visited.add(item);
    for (const owner of ownersOf(item.object)) visit(byUid.get(textAt(owner, "uid")));
    ordered.push(item);
  };
  for (const item of saved.toSorted(
    (left, right) => rank(left) - rank(right) || (labelOf(left) < labelOf(right) ? -1 : 1),
  ))
    visit(item);
  return ordered;
}

/** @returns why the object is not recreated */
export function skipReason(
  { resource: { kind }, object }: SavedObject,
  selectingServices: ReadonlySet<string>,
): string | undefined {
  const status = objectAt(object, "status") ?? {};
  const isControlled = ownersOf(object).some((owner) => owner["controller"] === true);
  const hasEnded = (condition: JsonObject): boolean =>
    condition["status"] === "True" && ["Complete", "Failed"].includes(textAt(condition, "type"));
  if (metadataField(object, "deletionTimestamp") !== "") return "it was being deleted";
  if ((kind === "Pod" || kind === "EndpointSlice") && isControlled) return "its controller recreates it";
  if (kind === "Endpoints" && selectingServices.has(metadataField(object, "name")))
    return "its controller recreates it";
  if (kind === "Pod" && ["Succeeded", "Failed"].includes(textAt(status, "phase"))) return "it had finished";
  if (kind === "Job" && listAt(status, "conditions").filter(isObject).some(hasEnded)) return "it had finished";
  return undefined;
}

/** The body of the create request: without what the server assigns, and without references to old UIDs. */
export function forCreation({ resource: { kind }, object }: SavedObject, owners: readonly JsonObject[]): JsonObject {
  const body = deepCopy(object);
  const metadata = childOf(body, "metadata");
  removeFields(metadata, serverFields);
  if (owners.length > 0) metadata["ownerReferences"] = owners.map(deepCopy);
  if (kind !== undefined) delete body["status"];
  if (kind === "Pod") removeFields(childOf(body, "spec"), ["nodeName", "ephemeralContainers"]);
  if (kind === "PersistentVolumeClaim")
    removeFields(childOf(metadata, "annotations"), ["pv.kubernetes.io/bind-completed"]);
  if (kind === "Secret" && body["type"] === "kubernetes.io/service-account-token") {
    removeFields(childOf(metadata, "annotations"), ["kubernetes.io/service-account.uid"]);
    removeFields(childOf(body, "data"), ["token"]);
  }
  if (kind === "Job" && childOf(body, "spec")["manualSelector"] !== true) {
    const spec = childOf(body, "spec");
    delete spec["selector"];
    for (const labelled of [metadata, childOf(childOf(spec, "template"), "metadata")]) {
      removeFields(childOf(labelled, "labels"), ["controller-uid", "batch.kubernetes.io/controller-uid"]);
    }
  }
  return body;
}

/** A Service without the addresses or the node ports that the API server's rejection names. */
export function withoutTakenAllocation(service: JsonObject, rejection: string): JsonObject {
  const body = deepCopy(service);
  const spec = childOf(body, "spec");
  if (/clusterIP/.test(rejection)) removeFields(spec, ["clusterIP", "clusterIPs"]);
  if (/nodePort/i.test(rejection)) {
    const ports = listAt(spec, "ports").filter(isObject).map(deepCopy);
    for (const port of ports) delete port["nodePort"];
    spec["ports"] = ports;
    delete spec["healthCheckNodePort"];
  }
  return body;
}

function removeFields(object: MutableObject, fields: readonly string[]): void {
  for (const field of fields) delete object[field];
}
