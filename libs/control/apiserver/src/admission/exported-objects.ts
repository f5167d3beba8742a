// Adapts an object that was exported from a cluster, as by `kubectl get -o yaml`. Only a server writes
// `creationTimestamp`, so a foreign one identifies an export. Each change is reported as a warning. An export that is
// applied again must not bring its stale references back, and never costs the stored object a finalizer or an owner.
// It runs before every other plugin, so its result is admitted as if the client had sent it.
import { findKind } from "@triarch/api";
import { type ResourceStore, StorageError } from "@triarch/api-storage";
import {
  carryField,
  childOf,
  ipFamily,
  isObject,
  type JsonObject,
  listAt,
  type MutableObject,
  objectAt,
  textAt,
  volumeAnnotations,
} from "@triarch/apimachinery";
import type { CustomResources } from "../resources/custom-resources.ts";
import { storedResource } from "../resources/stored-version.ts";
import type { ClusterIps } from "../services/cluster-ips.ts";
import { type AdmissionPlugin, type AdmissionRequest, type CreateAdmission, isCore } from "./admission.ts";

interface Lookups {
  readonly store: ResourceStore;
  readonly customResources: CustomResources;
  readonly ips: Pick<ClusterIps, "take">;
}

interface Write extends CreateAdmission {
  /** Empty for a new object. */
  readonly old: JsonObject;
}

type Adaptation = (request: Write, lookups: Lookups) => Promise<void> | void;

const loadBalancerFinalizer = "service.kubernetes.io/load-balancer-cleanup";
/** They guard what a controller made for the original. Such a controller adds its own again if it runs here. */
const restoredFinalizers =
  /^(wrangler\.cattle\.io\/.+|external-attacher\/.+|external-provisioner\.volume\.kubernetes\.io\/finalizer|kubernetes\.io\/pv-controller)$/;
const jobUidLabels = ["controller-uid", "batch.kubernetes.io/controller-uid"];
const accountUidAnnotation = "kubernetes.io/service-account.uid";
/** Further owner references are left to the garbage collector. */
const ownerReadsMax = 8;

/** An owner recreates its other dependents, but not the content of Secrets, ConfigMaps and claims. */
const adaptations: ReadonlyMap<string, readonly Adaptation[]> = new Map<string, readonly Adaptation[]>([
  ["/configmaps", [dropAbsentOwners]],
  ["/persistentvolumeclaims", [dropAbsentOwners, reopenBinding]],
  ["/persistentvolumes", [reserveByName]],
  ["/secrets", [dropAbsentOwners, dropForeignToken]],
  ["/services", [dropForeignAddresses]],
  ["batch/jobs", [dropJobSelector]],
]);

export function exportedObjects(lookups: Lookups): AdmissionPlugin {
  const adapt = async (request: Write): Promise<void> => {
    dropFinalizers(request, (name) => name === loadBalancerFinalizer || restoredFinalizers.test(name));
    const { group, resource } = request.resource;
    for (const adaptation of adaptations.get(`${group}/${resource}`) ?? []) await adaptation(request, lookups);
  };
  return {
    name: "ExportedObjects",
    admitCreate: (request) => {
      if (isExport(request, request.object, {})) return adapt({ ...request, old: {} });
      // No load balancer exists for a new Service, so this one also goes from an export that was edited.
      if (isCore(request, "services"))
        dropFinalizers({ ...request, old: {} }, (name) => name === loadBalancerFinalizer);
      return undefined;
    },
    admitUpdate: (request, object, old) =>
      isExport(request, object, old) ? adapt({ ...request, object, old }) : undefined,
  };
}

function isExport({ subresource = "" }: AdmissionRequest, object: JsonObject, old: JsonObject): boolean {
  if (subresource !== "") return false;
  const created = textAt(partAt(object, "metadata"), "creationTimestamp");
  return created !== "" && created !== textAt(partAt(old, "metadata"), "creationTimestamp");
}

function partAt(object: JsonObject, ...path: readonly string[]): JsonObject {
  return path.reduce((part, key) => objectAt(part, key) ?? {}, object);
}

function warn({ resource, object, warnings }: Write, change: string): void {
  warnings.push(`exported ${resource.kind} ${textAt(objectAt(object, "metadata"), "name")}: ${change}`);
}

function dropFinalizers(request: Write, isDropped: (name: string) => boolean): void {
  const meta = childOf(request.object, "metadata");
  const all = listAt(meta, "finalizers").filter((name) => typeof name === "string");
  const stored = new Set(listAt(partAt(request.old, "metadata"), "finalizers"));
  const { dropped, kept } = Object.groupBy(all, (name) => (isDropped(name) && !stored.has(name) ? "dropped" : "kept"));
  if (dropped === undefined) return;
  if (kept === undefined) delete meta["finalizers"];
  else meta["finalizers"] = kept;
  warn(request, `removed the finalizer ${dropped.join(", ")}; a controller that needs it adds it again`);
}

async function dropAbsentOwners(request: Write, lookups: Lookups): Promise<void> {
  const meta = childOf(request.object, "metadata");
  const owners = listAt(meta, "ownerReferences").filter(isObject);
  const stored = listAt(partAt(request.old, "metadata"), "ownerReferences").filter(isObject);
  const absent: JsonObject[] = [];
  for (const owner of owners.slice(0, ownerReadsMax)) {
    if (stored.some(({ uid }) => uid === owner["uid"])) continue;
    if (!(await isAbsent(lookups, { ...owner, namespace: request.namespace }))) continue;
    absent.push(owner);
    const name = `${textAt(owner, "kind")} ${textAt(owner, "name")}`;
    warn(request, `removed the reference to its former owner ${name}, so that it is not garbage collected`);
  }
  if (absent.length === owners.length) delete meta["ownerReferences"];
  else meta["ownerReferences"] = owners.filter((owner) => !absent.includes(owner)) as MutableObject[];
}

/** Otherwise a claim that is created before its volume is reported as Lost. */
function reopenBinding(request: Write): void {
  const meta = childOf(request.object, "metadata");
  if (textAt(partAt(request.old, "metadata", "annotations"), volumeAnnotations.bindCompleted) !== "") return;
  const volume = textAt(objectAt(request.object, "spec"), "volumeName");
  if (volume === "" || textAt(objectAt(meta, "annotations"), volumeAnnotations.bindCompleted) === "") return;
  delete childOf(meta, "annotations")[volumeAnnotations.bindCompleted];
  warn(
    request,
    `it binds to the PersistentVolume ${volume}; apply that too, or omit spec.volumeName to get an empty one`,
  );
}

/** With the former claim's uid, the volume would be released, and its provisioner might delete the data. */
async function reserveByName(request: Write, lookups: Lookups): Promise<void> {
  const spec = childOf(request.object, "spec");
  if (!(await isAbsent(lookups, { ...objectAt(spec, "claimRef"), apiVersion: "v1", kind: "PersistentVolumeClaim" })))
    return;
  const stored = partAt(request.old, "spec");
  if (stored["claimRef"] !== undefined) {
    carryField(spec, stored, "claimRef");
    return warn(request, "it keeps its present spec.claimRef");
  }
  if (["Released", "Failed"].includes(textAt(objectAt(request.object, "status"), "phase"))) return;
  const claim = childOf(spec, "claimRef");
  delete claim["uid"];
  delete claim["resourceVersion"];
  warn(
    request,
    `removed spec.claimRef.uid, so that the claim ${textAt(claim, "namespace")}/${textAt(claim, "name")} can bind to it`,
  );
}

async function dropForeignToken(request: Write, lookups: Lookups): Promise<void> {
  const { object, old, namespace } = request;
  if (textAt(object, "type") !== "kubernetes.io/service-account-token") return;
  const annotations = childOf(childOf(object, "metadata"), "annotations");
  const name = textAt(annotations, "kubernetes.io/service-account.name");
  const uid = textAt(annotations, accountUidAnnotation);
  if (!(await isAbsent(lookups, { apiVersion: "v1", kind: "ServiceAccount", namespace, name, uid }))) return;
  carryField(annotations, partAt(old, "metadata", "annotations"), accountUidAnnotation);
  for (const key of ["token", "namespace"]) carryField(childOf(object, "data"), partAt(old, "data"), key);
  warn(request, `its token is not valid here; it gets a new one for its clients if the ServiceAccount ${name} exists`);
}

async function dropForeignAddresses(request: Write, { ips }: Lookups): Promise<void> {
  const spec = childOf(request.object, "spec");
  const [, secondary] = listAt(spec, "clusterIPs");
  const owner = { namespace: request.namespace, name: "" };
  for (const address of [spec["clusterIP"], secondary]) {
    if (typeof address !== "string" || ipFamily(address) === undefined) continue;
    // A dry run checks only the range.
    if ((await ips.take(address, owner, true)) === undefined) continue;
    const stored = partAt(request.old, "spec");
    for (const field of ["clusterIP", "clusterIPs"]) carryField(spec, stored, field);
    if (spec["ipFamilyPolicy"] === "PreferDualStack") carryField(spec, stored, "ipFamilies");
    return warn(
      request,
      `${address} is outside the Service ranges, so it gets a new cluster IP; to keep it, create a ServiceCIDR first`,
    );
  }
}

function dropJobSelector(request: Write): void {
  const { object } = request;
  const spec = childOf(object, "spec");
  const selected = objectAt(objectAt(spec, "selector") ?? {}, "matchLabels");
  if (spec["manualSelector"] === true || jobUidLabels.every((key) => textAt(selected, key) === "")) return;
  const stored = partAt(request.old, "spec");
  const storedLabels = partAt(stored, "template", "metadata", "labels");
  carryField(spec, stored, "selector");
  for (const holder of [object, childOf(spec, "template")]) {
    for (const key of jobUidLabels) carryField(childOf(childOf(holder, "metadata"), "labels"), storedLabels, key);
  }
  if (stored["selector"] !== undefined) {
    carryField(spec, stored, "suspend");
    return warn(request, "it keeps its present selector and spec.suspend; change the latter with kubectl patch");
  }
  // The status is not stored, so the Job would repeat its work.
  spec["suspend"] = true;
  warn(
    request,
    "it gets a new selector, and is suspended because it may have run already; set spec.suspend to false to run it",
  );
}

/** Whether a complete reference names an object that this cluster does not store. */
async function isAbsent({ store, customResources }: Lookups, reference: JsonObject): Promise<boolean> {
  const [apiVersion, kind] = [textAt(reference, "apiVersion"), textAt(reference, "kind")];
  const [name, uid] = [textAt(reference, "name"), textAt(reference, "uid")];
  if ([apiVersion, kind, name, uid].includes("")) return false;
  const resource = findKind(apiVersion, kind) ?? (await customResources.findKind(apiVersion, kind));
  if (resource?.verbs.includes("watch") !== true) return true;
  const namespace = resource.namespaced ? textAt(reference, "namespace") : "";
  if (resource.namespaced && namespace === "") return false;
  try {
    const stored = await store.get(storedResource(resource), { namespace, name });
    return textAt(objectAt(stored.object(), "metadata"), "uid") !== uid;
  } catch (error) {
    if (error instanceof StorageError && error.failure.code === "notFound") return true;
    throw error;
  }
}
