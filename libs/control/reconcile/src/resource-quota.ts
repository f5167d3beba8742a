// ResourceQuotas: how much of each quota the objects of its namespace use.
import { type Counted, isInScopes, isQuotaOf, quotaUsage } from "@triarch/api";
import { addQuantities, type JsonObject, quantityText, type ResourceQuota, zeroQuantity } from "@triarch/apimachinery";
import type { Now } from "./deployment.ts";

type QuotaStatus = NonNullable<ResourceQuota["status"]>;

/**
 * What the quota's status must say. Names that no resource is counted under keep what they have.
 *
 * @param counts of resources that are only counted, by their names in quotas
 * Cost: O(objects of the resources that the quota counts)
 */
export function planQuota<Resource extends Counted>(
  quota: ResourceQuota,
  resources: readonly Resource[],
  objectsOf: (resource: Resource) => readonly object[],
  now: Now,
  counts: ReadonlyMap<string, number> = new Map(),
): QuotaStatus {
  const hard = quota.spec?.hard ?? {};
  const names = Object.keys(hard);
  const used = new Map(Object.entries(quota.status?.used ?? {}).filter(([name]) => names.includes(name)));
  for (const resource of resources) {
    const own = names.filter((name) => isQuotaOf(resource, name));
    if (own.length === 0) continue;
    const total = new Map(own.map((name) => [name, zeroQuantity]));
    for (const object of objectsOf(resource) as readonly JsonObject[]) {
      if (!isInScopes(resource, quota.spec ?? {}, object)) continue;
      const usage = quotaUsage(resource, object, now.ms);
      for (const [name, sum] of total) total.set(name, addQuantities(sum, usage.get(name) ?? zeroQuantity));
    }
    for (const [name, sum] of total) used.set(name, quantityText(sum));
  }
  for (const [name, count] of counts) used.set(name, String(count));
  return { hard, used: Object.fromEntries(used) };
}
