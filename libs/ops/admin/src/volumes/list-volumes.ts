// `triarch volume list`.
import type { PersistentVolumeClaim } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { readClaimCopies, type ClaimCopies } from "@triarch/recovery";
import { OperationError } from "@triarch/reporting";
import type { ClaimFacts } from "./claim-facts.ts";
import { findClaim, parseClaimSelection, requireNamespace } from "./claim-lookup.ts";
import { readClaimFacts } from "./read-claims.ts";

export interface VolumeListing {
  readonly claims: readonly (ClaimFacts | { readonly kind: "unbound"; readonly claim: string })[];
  /** If one claim was named, which need not exist. */
  readonly history?: ClaimCopies & { readonly claim: string };
}

/** @param typed `NAMESPACE` or `NAMESPACE/CLAIM`. @throws OperationError "notFound" for a claim without a trace */
export async function listVolumes(
  client: KubeClient,
  typed: string | undefined,
  signal?: AbortSignal,
): Promise<VolumeListing> {
  const selection = typed === undefined ? undefined : parseClaimSelection(typed);
  const one = selection?.claim;
  const [bound, { items }] = await Promise.all([
    readClaimFacts(client),
    client.list<PersistentVolumeClaim>(
      resourceRefs.persistentVolumeClaims,
      selection && { namespace: selection.namespace },
    ),
  ]);
  const byClaim = new Map(bound.map((facts) => [facts.claim, facts]));
  const claims = items
    .map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`)
    .filter((claim) => one === undefined || claim === one.key)
    .toSorted()
    .map((claim) => byClaim.get(claim) ?? { kind: "unbound" as const, claim });
  if (selection !== undefined && one === undefined && claims.length === 0)
    await requireNamespace(client, selection.namespace, "name a claim, also a deleted one, as NAMESPACE/CLAIM");
  if (one === undefined) return { claims };
  const known = await readClaimCopies(client, { ...(await findClaim(client, one)), claim: one.key }, signal);
  if (claims.length > 0 || known.copies.length > 0) return { claims, history: { ...known, claim: one.key } };
  const message = `there is no claim ${one.key}, and ${known.unknown.saved ?? "no saved copy of one"}`;
  throw new OperationError("notFound", message, { remedy: "`triarch volume list` shows the claims" });
}
