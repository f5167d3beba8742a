// Reads the claims of a pod from the API. A hollow node does only this for them.
import type { Pod, ResourceV1ResourceClaim } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { claimsOf, requireReserved } from "./pod-claims.ts";

/** Each claim once. @throws Error unless all are allocated, and reserved for the pod */
export async function readReservedClaims(
  client: Pick<KubeClient, "get">,
  pod: Pod,
  signal: AbortSignal,
): Promise<readonly ResourceV1ResourceClaim[]> {
  const claims = new Map<string, ResourceV1ResourceClaim>();
  for (const wanted of claimsOf(pod)) {
    const key = { namespace: pod.metadata?.namespace ?? "", name: wanted.name };
    const claim = await client
      .get<ResourceV1ResourceClaim>(resourceRefs.resourceClaims, key, { signal })
      .catch((cause: unknown) => {
        throw new Error(`cannot read ResourceClaim ${wanted.name}: ${messageOf(cause)}`, { cause });
      });
    requireReserved(pod, wanted, claim);
    claims.set(wanted.name, claim);
  }
  return [...claims.values()];
}
