// ResourceQuotas: how much of each quota the objects of its namespace use.
import { type ClaimContext, type Counted, isDeviceClaim, isInScopes, isQuotaOf, quotaUsage } from "@triarch/api";
import {
  addQuantities,
  type JsonObject,
  type Pod,
  type Quantity,
  quantityText,
  type ResourceQuota,
  zeroQuantity,
} from "@triarch/apimachinery";
import { type Claim, claimOwnerOf, isExtendedClaim } from "@triarch/device-allocation";
import type { Now } from "./deployment.ts";
import { nameOf, uidOf } from "./workload.ts";

type QuotaStatus = NonNullable<ResourceQuota["status"]>;

/**
 * Computes the quota's status. Entries that no known resource counts toward keep their values.
 * Cost: O(objects of the resources that the quota counts).
 *
 * @param counts the object counts of resources that are only counted, by their quota names
 * @param resourceOf the `extendedResourceName` of a DeviceClass
 */
export function planQuota<Resource extends Counted>(
  quota: ResourceQuota,
  resources: readonly Resource[],
  objectsOf: (resource: Resource) => readonly object[],
  now: Now,
  counts: ReadonlyMap<string, number> = new Map(),
  resourceOf: ClaimContext["resourceOf"] = () => undefined,
): QuotaStatus {
  const hard = quota.spec?.hard ?? {};
  const names = Object.keys(hard);
  const used = new Map(Object.entries(quota.status?.used ?? {}).filter(([name]) => Object.hasOwn(hard, name)));
  // Pods and ResourceClaims both count toward an extended resource.
  const total = new Map<string, Quantity>();
  const pods = (): readonly Pod[] =>
    resources.filter(({ group, resource }) => group === "" && resource === "pods").flatMap(objectsOf);
  for (const resource of resources) {
    const own = names.filter((name) => isQuotaOf(resource, name));
    if (own.length === 0) continue;
    for (const name of own) total.set(name, total.get(name) ?? zeroQuantity);
    const objects = objectsOf(resource);
    const payers = isDeviceClaim(resource) ? payingPods(objects, pods()) : undefined;
    for (const object of objects as readonly JsonObject[]) {
      if (!isInScopes(resource, quota.spec ?? {}, object)) continue;
      const usage = quotaUsage(resource, object, now.ms, payers && { resourceOf, pod: payers.get(object) });
      for (const name of own)
        total.set(name, addQuantities(total.get(name) ?? zeroQuantity, usage.get(name) ?? zeroQuantity));
    }
  }
  for (const [name, sum] of total) used.set(name, quantityText(sum));
  for (const [name, count] of counts) used.set(name, String(count));
  return { hard, used: Object.fromEntries(used) };
}

/** By claim: the pod that is charged for its extended resources. A pod pays for one claim only. */
function payingPods(claims: readonly Claim[], pods: readonly Pod[]): ReadonlyMap<object, Pod> {
  const owned = Map.groupBy(claims.filter(isExtendedClaim), (claim) => claimOwnerOf(claim)?.uid);
  const payers = new Map<object, Pod>();
  for (const pod of pods) {
    const named = pod.status?.extendedResourceClaimStatus?.resourceClaimName;
    const claim = owned.get(uidOf(pod))?.find((candidate) => named === undefined || nameOf(candidate) === named);
    if (claim !== undefined) payers.set(claim, pod);
  }
  return payers;
}
