// `triarch volume list`.
import type { Node, PersistentVolume, PersistentVolumeClaim } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { setAsideFilesOf, type SetAsideFiles } from "@triarch/plans";
import { readClaimCopies, type ClaimCopies } from "@triarch/recovery";
import { OperationError } from "@triarch/reporting";
import { claimFactsOf, type ClaimFacts } from "./claim-facts.ts";
import { findClaim, parseClaimSelection, requireNamespace } from "./claim-lookup.ts";

export interface VolumeListing {
  readonly claims: readonly (ClaimFacts | { readonly kind: "unbound"; readonly claim: string })[];
  readonly setAside?: readonly SetAsideFiles[];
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
  const [{ items: volumes }, { items: nodes }, { items }] = await Promise.all([
    client.list<PersistentVolume>(resourceRefs.persistentVolumes),
    client.list<Node>(resourceRefs.nodes),
    client.list<PersistentVolumeClaim>(
      resourceRefs.persistentVolumeClaims,
      selection && { namespace: selection.namespace },
    ),
  ]);
  const byClaim = new Map(claimFactsOf(volumes, nodes).map((facts) => [facts.claim, facts]));
  const claims = items
    .map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`)
    .filter((claim) => one === undefined || claim === one.key)
    .toSorted()
    .map((claim) => byClaim.get(claim) ?? { kind: "unbound" as const, claim });
  const setAside = setAsideFilesOf(nodes, volumes).filter(({ claim = "" }) =>
    one === undefined ? selection === undefined || claim.startsWith(`${selection.namespace}/`) : claim === one.key,
  );
  if (selection !== undefined && one === undefined && claims.length + setAside.length === 0)
    await requireNamespace(client, selection.namespace, "name a claim, also a deleted one, as NAMESPACE/CLAIM");
  if (one === undefined) return { claims, setAside };
  const known = await readClaimCopies(client, { ...(await findClaim(client, one)), claim: one.key }, signal);
  if (claims.length + known.copies.length + setAside.length > 0)
    return { claims, setAside, history: { ...known, claim: one.key } };
  const message = `there is no claim ${one.key}, and ${known.unknown.saved ?? "no saved copy of one"}`;
  throw new OperationError("notFound", message, { remedy: "`triarch volume list` shows the claims" });
}
