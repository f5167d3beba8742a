// ResourceQuota: charges an object to the quota's status before the object is stored, so that concurrent creates cannot
// exceed the limit. The quota controller releases the usage of deleted objects and of writes that failed after being
// charged.
import { charge, type Counted, findResource, hasDeadline, isDeviceClaim } from "@triarch/api";
import { type JsonObject, objectAt, typed } from "@triarch/apimachinery";
import { assertDefined, type Clock } from "@triarch/base";
import type { ResourceStore } from "@triarch/api-storage";
import { type AdmissionPlugin, forbiddenError, type WriteAdmission } from "./admission.ts";
import { claimContexts } from "./claim-quota.ts";
import { configuredObjects } from "./configured.ts";
import { QuotaBatcher } from "./quota-batcher.ts";

/** Events are frequent and needed for diagnosis, so a quota never blocks them. */
const uncounted = "events";
const uncountedMetadata = ["managedFields", "labels", "annotations", "ownerReferences", "finalizers"];

export function resourceQuota(store: ResourceStore, clock: Clock): AdmissionPlugin {
  const quotas = assertDefined(findResource("", "v1", "resourcequotas"), "quotas are not served");
  const quotasOf = configuredObjects(store, quotas);
  const batcher = new QuotaBatcher(store, clock, quotas);
  const contextOf = claimContexts(store);

  const validate = async (request: WriteAdmission, object: JsonObject, old?: JsonObject): Promise<void> => {
    const { resource, namespace, subresource = "", dryRun = false } = request;
    if (!resource.namespaced || resource.resource === uncounted || !mayTake(resource, subresource, object, old)) return;
    const known = await quotasOf(namespace);
    if (known.length === 0) return;
    const context = isDeviceClaim(resource) ? await contextOf(request, object) : undefined;
    const charged = {
      counted: resource,
      object: countedPart(resource, object),
      old: old && countedPart(resource, old),
      isLimited: subresource !== "status",
      context,
    };
    if (known.every((item) => charge(typed(item.object()), charged) === undefined)) return;
    if (request.pause !== undefined) await request.pause();
    await batcher.charge(namespace, { charged, dryRun, rejection: (why) => forbiddenError(request, object, why) });
  };

  return {
    name: "ResourceQuota",
    validateCreate: (request) => validate(request, request.object),
    validateUpdate: (request, next, old) => validate(request, next, old),
  };
}

/** Every charge goes through what it is given, and these fields can be most of a pod. */
function countedPart({ group, resource }: Counted, object: JsonObject): JsonObject {
  if (group !== "" || resource !== "pods") return object;
  const metadata = objectAt(object, "metadata") ?? {};
  const names = Object.keys(metadata).filter((name) => !uncountedMetadata.includes(name));
  const kept = Object.fromEntries(names.map((name) => [name, metadata[name]]));
  return { metadata: kept, spec: object["spec"], status: object["status"] };
}

/** Only a few resources can increase their usage in an update. */
function mayTake({ group, resource }: Counted, subresource: string, object: JsonObject, old?: JsonObject): boolean {
  if (old === undefined) return subresource === "";
  if (group === "resource.k8s.io") return resource === "resourceclaims" && subresource === "";
  if (group !== "") return false;
  if (resource === "services") return subresource === "";
  if (resource === "persistentvolumeclaims") return subresource === "" || subresource === "status";
  if (resource !== "pods") return false;
  return subresource === "resize" || (subresource === "" && hasDeadline(typed(object)) !== hasDeadline(typed(old)));
}
