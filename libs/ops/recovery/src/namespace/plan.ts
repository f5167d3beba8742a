// Which objects of a namespace are recreated, in which order, and with which fields. No effects.
import {
  childOf,
  deepCopy,
  deepEqual,
  isObject,
  listAt,
  objectAt,
  textAt,
  volumeAnnotations,
  type JsonObject,
  type MutableObject,
} from "@triarch/apimachinery";
import { bootstrapSecretType, hostRecordType } from "@triarch/auth";
import { metadataField, qualifiedName, type KeyResource } from "../rows/stored-objects.ts";

export interface SavedObject {
  readonly resource: KeyResource;
  readonly object: JsonObject;
}

/** On a Namespace that a restore has created, until its configuration is restored. */
export const restoringAnnotation = "triarch.dev/restoring";
/** On a restored object that still lacks an owner reference. */
export const unlinkedAnnotation = "triarch.dev/restoring-owners";
/** On a restored object that still lacks its saved status. */
export const statusAnnotation = "triarch.dev/restoring-status";

const configurationKinds = ["ServiceAccount", "Secret", "ConfigMap"];
const otherBuiltIn = "(built-in)";
const custom = "(custom)";
/** Whatever a controller would generate precedes the object that it acts on. What could reject the others comes last. */
const kindOrder = [
  "Namespace",
  ...configurationKinds,
  "Role",
  "RoleBinding",
  "NetworkPolicy",
  "PersistentVolumeClaim",
  "Service",
  "LimitRange",
  "ControllerRevision",
  otherBuiltIn,
  custom,
  "ResourceQuota",
];
const ownerDepthMax = 32;
const serverFields = [
  "uid",
  "resourceVersion",
  "creationTimestamp",
  "generation",
  "selfLink",
  "ownerReferences",
  "managedFields",
];

/** `deployments.apps/web` */
export function labelOf({ resource, object }: SavedObject): string {
  return `${qualifiedName(resource)}/${metadataField(object, "name")}`;
}

/** The object's owner references. */
export function ownersOf(object: JsonObject): readonly JsonObject[] {
  return listAt(objectAt(object, "metadata") ?? {}, "ownerReferences").filter(isObject);
}

export function isControlled(object: JsonObject): boolean {
  return ownersOf(object).some((owner) => owner["controller"] === true);
}

export function isClaim({ resource }: SavedObject): boolean {
  return resource.kind === "PersistentVolumeClaim";
}

export function volumeNameOf(claim: JsonObject): string {
  return textAt(objectAt(claim, "spec"), "volumeName");
}

/** Controllers create such objects in every new namespace, which no order can prevent. */
export function isConfiguration({ resource: { kind = custom } }: SavedObject): boolean {
  return configurationKinds.includes(kind);
}

/** Whether a controller's replacement for the object would lack its content. */
export function holdsData(item: SavedObject): boolean {
  return isClaim(item) || item.resource.kind === "Secret" || item.resource.kind === "ConfigMap";
}

/** Whether the object's controller may create claims, Secrets or ConfigMaps that it does not find. */
export function mayGenerateData({ resource: { kind } }: SavedObject): boolean {
  return kind === undefined || kind === "StatefulSet";
}

/** By `kindOrder`. Within one of its entries every dependent precedes its owners, except in a cycle. */
export function inCreationOrder(saved: readonly SavedObject[]): readonly SavedObject[] {
  const rank = ({ resource: { kind = custom } }: SavedObject): number =>
    kindOrder.indexOf(kindOrder.includes(kind) ? kind : otherBuiltIn);
  const depths = ownerDepths(saved);
  const depth = (item: SavedObject): number => depths.get(item) ?? 0;
  return saved.toSorted(
    (left, right) =>
      rank(left) - rank(right) || depth(right) - depth(left) || (labelOf(left) < labelOf(right) ? -1 : 1),
  );
}

/** The length of each object's longest chain of owners, up to `ownerDepthMax`. */
function ownerDepths(saved: readonly SavedObject[]): ReadonlyMap<SavedObject, number> {
  const depths = new Map<SavedObject, number>();
  let level = saved;
  for (let depth = 1; depth <= ownerDepthMax; depth++) {
    const uids = new Set(level.map(({ object }) => metadataField(object, "uid")));
    level = level.filter(({ object }) => ownersOf(object).some((owner) => uids.has(textAt(owner, "uid"))));
    for (const item of level) depths.set(item, depth);
  }
  return depths;
}

/** The objects that are not recreated, each with the reason. */
export function skipReasons(saved: readonly SavedObject[]): ReadonlyMap<SavedObject, string> {
  const selecting = saved.filter(
    ({ resource, object }) => resource.kind === "Service" && objectAt(object, "spec")?.["selector"] !== undefined,
  );
  const services = new Set(selecting.map(({ object }) => metadataField(object, "name")));
  const reasons = new Map<SavedObject, string>();
  for (const item of saved) {
    const reason = skipReason(item, services);
    if (reason !== undefined) reasons.set(item, reason);
  }
  const ephemeral = new Set(reasons.keys().flatMap(ephemeralClaimsOf));
  for (const claim of saved.filter(isClaim)) {
    if (isControlled(claim.object) && ephemeral.has(metadataField(claim.object, "name")))
      reasons.set(claim, "it is an ephemeral volume of a pod that is not restored");
  }
  return reasons;
}

function ephemeralClaimsOf({ resource, object }: SavedObject): readonly string[] {
  if (resource.kind !== "Pod") return [];
  return listAt(objectAt(object, "spec") ?? {}, "volumes")
    .filter(isObject)
    .filter((volume) => volume["ephemeral"] !== undefined)
    .map((volume) => `${metadataField(object, "name")}-${textAt(volume, "name")}`);
}

export function isFinishedJob({ resource, object }: SavedObject): boolean {
  const hasEnded = (condition: JsonObject): boolean =>
    condition["status"] === "True" && ["Complete", "Failed"].includes(textAt(condition, "type"));
  const conditions = listAt(objectAt(object, "status") ?? {}, "conditions");
  return resource.kind === "Job" && conditions.filter(isObject).some(hasEnded);
}

function skipReason(item: SavedObject, selectingServices: ReadonlySet<string>): string | undefined {
  const { object } = item;
  const { kind } = item.resource;
  const status = objectAt(object, "status") ?? {};
  if (metadataField(object, "deletionTimestamp") !== "") return "it was being deleted";
  if (kind === "Secret" && [bootstrapSecretType, hostRecordType].includes(textAt(object, "type")))
    return "it would give a host access that may have been ended since";
  if ((kind === "Pod" || kind === "EndpointSlice") && isControlled(object)) return "its controller recreates it";
  if (
    kind === "ResourceClaim" &&
    ownersOf(object).some((owner) => owner["kind"] === "Pod" && owner["controller"] === true)
  )
    return "it was generated for a pod, and a new pod gets its own";
  if (kind === "Endpoints" && selectingServices.has(metadataField(object, "name")))
    return "its controller recreates it";
  if (kind === "Pod" && ["Succeeded", "Failed"].includes(textAt(status, "phase"))) return "it had finished";
  // Any other finished Job is restored as such, or the next apply of its manifest would run it again.
  const expires = isControlled(object) || objectAt(object, "spec")?.["ttlSecondsAfterFinished"] !== undefined;
  if (isFinishedJob(item) && expires) return "it had finished";
  return undefined;
}

/** The body of the create request: without what the server assigns, and without references to old UIDs. */
export function forCreation({ resource: { kind }, object }: SavedObject, owners: readonly JsonObject[]): JsonObject {
  const body = deepCopy(object);
  const metadata = childOf(body, "metadata");
  removeFields(metadata, serverFields);
  if (isObject(metadata["annotations"]))
    removeFields(childOf(metadata, "annotations"), [restoringAnnotation, unlinkedAnnotation, statusAnnotation]);
  if (owners.length > 0) metadata["ownerReferences"] = owners.map(deepCopy);
  if (kind !== undefined) delete body["status"];
  if (kind === "Pod") removeFields(childOf(body, "spec"), ["nodeName", "ephemeralContainers"]);
  if (kind === "PersistentVolumeClaim")
    removeFields(childOf(metadata, "annotations"), [volumeAnnotations.bindCompleted]);
  if (kind === "Secret" && body["type"] === "kubernetes.io/service-account-token") {
    removeFields(childOf(metadata, "annotations"), ["kubernetes.io/service-account.uid"]);
    removeFields(childOf(body, "data"), ["token", "ca.crt"]);
  }
  if (kind === "Job" && childOf(body, "spec")["manualSelector"] !== true) {
    const spec = childOf(body, "spec");
    delete spec["selector"];
    const template = childOf(childOf(spec, "template"), "metadata");
    // A Job without labels gets those of its template, with the new UID.
    if (deepEqual(childOf(metadata, "labels"), childOf(template, "labels"))) metadata["labels"] = {};
    for (const labelled of [metadata, template]) {
      removeFields(childOf(labelled, "labels"), ["controller-uid", "batch.kubernetes.io/controller-uid"]);
    }
  }
  return body;
}

/** A claim that is provisioned and scheduled like a new one. */
export function withoutVolume(claim: JsonObject): JsonObject {
  const body = deepCopy(claim);
  removeFields(childOf(body, "spec"), ["volumeName"]);
  removeFields(childOf(childOf(body, "metadata"), "annotations"), Object.values(volumeAnnotations));
  return body;
}

export function suspended(job: JsonObject): JsonObject {
  return { ...job, spec: { ...objectAt(job, "spec"), suspend: true } };
}

export function annotated(object: JsonObject, annotation: string): JsonObject {
  const body = deepCopy(object);
  childOf(childOf(body, "metadata"), "annotations")[annotation] = "true";
  return body;
}

export function hasAnnotation(object: JsonObject, annotation: string): boolean {
  return objectAt(objectAt(object, "metadata") ?? {}, "annotations")?.[annotation] !== undefined;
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
