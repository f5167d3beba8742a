// Checks `adminAccess` in ResourceClaims, which grants access to devices that are in use by others. It is allowed only
// in namespaces with the admin-access label.
import type { ResourceInfo } from "@triarch/api";
import { type FieldError, forbidden, isObject, type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { namespaceLookup } from "../admission/namespace-lookup.ts";
import type { ResourceStore } from "@triarch/api-storage";

const label = "resource.kubernetes.io/admin-access";

interface Place {
  readonly resource: Pick<ResourceInfo, "group" | "resource">;
  readonly namespace: string;
}

/** Checks a new claim or claim template. These errors are listed before other validation errors. */
export async function adminRequestErrors(
  store: ResourceStore,
  place: Place,
  object: JsonObject,
): Promise<readonly FieldError[]> {
  const spec = objectAt(object, "spec") ?? {};
  const claim = isResource(place, "resourceclaims")
    ? spec
    : isResource(place, "resourceclaimtemplates")
      ? objectAt(spec, "spec")
      : undefined;
  if (claim === undefined) return [];
  const requests = listAt(objectAt(claim, "devices") ?? {}, "requests").filter(isObject);
  const wanted = requests.findIndex((request) => objectAt(request, "exactly")?.["adminAccess"] === true);
  // Templates report the same field path as claims.
  return wanted < 0 ? [] : errorsAt(store, place, `spec.devices.requests[${wanted}].adminAccess`);
}

/** Checks a claim's status. Devices that were already allocated are not checked again. */
export async function adminAllocationErrors(
  store: ResourceStore,
  place: Place,
  next: JsonObject,
  old: JsonObject,
): Promise<readonly FieldError[]> {
  if (!isResource(place, "resourceclaims") || grantedAt(old) >= 0) return [];
  const granted = grantedAt(next);
  return granted < 0 ? [] : errorsAt(store, place, `status.allocation.devices.results[${granted}].adminAccess`);
}

function isResource({ resource }: Place, name: string): boolean {
  return resource.group === "resource.k8s.io" && resource.resource === name;
}

function grantedAt(claim: JsonObject): number {
  const allocation = objectAt(objectAt(claim, "status") ?? {}, "allocation") ?? {};
  const results = listAt(objectAt(allocation, "devices") ?? {}, "results").filter(isObject);
  return results.findIndex((result) => result["adminAccess"] === true);
}

async function errorsAt(store: ResourceStore, { namespace }: Place, field: string): Promise<readonly FieldError[]> {
  const found = await namespaceLookup(store).get(namespace);
  const labels = objectAt(objectAt(found ?? {}, "metadata") ?? {}, "labels");
  if (labels?.[label] === "true") return [];
  const text = `admin access to devices requires the \`${label}: true\` label on the containing namespace`;
  return [forbidden(field, text)];
}
