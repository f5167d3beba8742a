import type { Node, PersistentVolume } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { claimFactsOf, type ClaimFacts } from "./claim-facts.ts";

/** Every bound claim. It lists the PersistentVolumes and the Nodes, and calls neither a kubelet nor the backups. */
export async function readClaimFacts(client: Pick<KubeClient, "list">): Promise<readonly ClaimFacts[]> {
  const { items: volumes } = await client.list<PersistentVolume>(resourceRefs.persistentVolumes);
  if (volumes.length === 0) return [];
  return claimFactsOf(volumes, (await client.list<Node>(resourceRefs.nodes)).items);
}
