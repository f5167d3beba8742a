// Computes a quota's usage after an object is charged to it, or the reason to reject the object.
import {
  addQuantities,
  type JsonObject,
  parseQuantity,
  type Quantity,
  quantityText,
  type ResourceQuota,
  subtractQuantities,
  typed,
  withTypedCache,
  zeroQuantity,
} from "@triarch/apimachinery";
import type { Amounts } from "../defaults/pod-resources.ts";
import { isInScopes } from "./quota-scopes.ts";
import { type ClaimContext, type Counted, isQuotaOf, quotaUsage, unstatedAmounts } from "./quota-usage.ts";

export interface Charged {
  readonly counted: Counted;
  readonly object: JsonObject;
  /** The previous version; undefined for a create. */
  readonly old: JsonObject | undefined;
  /** False for status updates, which report facts and so may exceed the quota. */
  readonly isLimited: boolean;
  /** For a ResourceClaim. Without it, the claim is charged no extended resources. */
  readonly context?: ClaimContext | undefined;
}

type Used = Readonly<Record<string, string>>;
/** The new usage, the text after `… is forbidden: `, or undefined if there is nothing to charge. */
export type Charge = { readonly used: Used } | { readonly rejection: string } | undefined;

export function charge(quota: ResourceQuota, charged: Charged): Charge {
  const { counted, object, old } = charged;
  // Each step reads all of a pod. Most other kinds are only counted, and not read at all.
  if (counted.group !== "" || counted.resource !== "pods") return chargeOnce(quota, charged);
  return withTypedCache(old === undefined ? [object] : [object, old], () => chargeOnce(quota, charged));
}

function chargeOnce(quota: ResourceQuota, { counted, object, old, isLimited, context }: Charged): Charge {
  const { hard = {}, used = {} } = quota.status ?? {};
  const name = quota.metadata?.name ?? "";
  const names = Object.keys(hard)
    .filter((resourceName) => isQuotaOf(counted, resourceName))
    .sort();
  const spec = quota.spec ?? {};
  if (names.length === 0 || !isInScopes(counted, spec, object)) return undefined;
  const unstated =
    counted.group === "" && counted.resource === "pods" ? unstatedAmounts(typed(object), names) : undefined;
  if (unstated !== undefined) return { rejection: `failed quota: ${name}: ${unstated}` };
  if (names.some((resourceName) => used[resourceName] === undefined)) {
    return { rejection: `status unknown for quota: ${name}, resources: ${names.join(",")}` };
  }
  const before = old !== undefined && isInScopes(counted, spec, old) ? old : undefined;
  const more = [...growth(counted, object, before, context)].filter(([resourceName]) => names.includes(resourceName));
  if (more.length === 0) return undefined;
  const next = new Map(
    more.map(([resourceName, amount]) => [
      resourceName,
      addQuantities(parseQuantity(used[resourceName] ?? "0"), amount),
    ]),
  );
  const exceeded = more.filter(
    ([resourceName]) => (next.get(resourceName)?.nanos ?? 0n) > parseQuantity(hard[resourceName] ?? "0").nanos,
  );
  if (isLimited && exceeded.length > 0) {
    const list = (of: (resourceName: string, amount: Quantity) => string): string =>
      exceeded
        .map(([resourceName, amount]) => `${resourceName}=${of(resourceName, amount)}`)
        .sort()
        .join(",");
    const requested = list((_one, amount) => quantityText(amount));
    const [inUse, limited] = [
      list((resourceName) => used[resourceName] ?? "0"),
      list((resourceName) => hard[resourceName] ?? "0"),
    ];
    return { rejection: `exceeded quota: ${name}, requested: ${requested}, used: ${inUse}, limited: ${limited}` };
  }
  return {
    used: {
      ...used,
      ...Object.fromEntries([...next].map(([resourceName, amount]) => [resourceName, quantityText(amount)])),
    },
  };
}

/** Returns the increase in usage. The quota controller releases any decrease. */
function growth(
  counted: Counted,
  object: JsonObject,
  old: JsonObject | undefined,
  context: ClaimContext | undefined,
): Amounts {
  // Time is fixed at 0, so a pod past its deletion deadline counts until the controller releases it.
  const before = old === undefined ? new Map<string, Quantity>() : quotaUsage(counted, old, 0, context);
  const grown = [...quotaUsage(counted, object, 0, context)].map(([name, amount]) => {
    return [name, subtractQuantities(amount, before.get(name) ?? zeroQuantity)] as const;
  });
  return new Map(grown.filter(([, amount]) => amount.nanos > 0n));
}
