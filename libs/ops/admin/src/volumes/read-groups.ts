// Reads the volumes that a move or a promotion takes along.
import { localPathNode, type Node, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { nodesByName, type NodesByName } from "@triarch/plans";
import { nameOf, volumeGroups, type Group } from "@triarch/reconcile";
import { findClaim, parseClaimName, requireLocalVolume } from "./claim-lookup.ts";

export interface Groups {
  readonly groups: readonly Group[];
  readonly nodes: NodesByName;
}

type Client = Pick<KubeClient, "get" | "list">;

/** @returns one group. @throws OperationError unless the claim is bound to a local-path volume */
export async function readGroupOf(client: Client, claim: string): Promise<Groups> {
  const name = nameOf(requireLocalVolume(await findClaim(client, parseClaimName(claim))).volume);
  return readGroups(client, (volume) => nameOf(volume) === name, name);
}

export function readGroupsOn(client: Client, node: string): Promise<Groups> {
  return readGroups(client, (volume) => localPathNode(volume) === node);
}

async function readGroups(
  client: Client,
  isWanted: (volume: PersistentVolume) => boolean,
  requested?: string,
): Promise<Groups> {
  const { items: volumes } = await client.list<PersistentVolume>(resourceRefs.persistentVolumes);
  const { items: nodes } = await client.list<Node>(resourceRefs.nodes);
  const pods: Pod[] = [];
  for (const namespace of new Set(volumes.filter(isWanted).flatMap(({ spec }) => spec?.claimRef?.namespace ?? [])))
    pods.push(...(await client.list<Pod>(resourceRefs.pods, { namespace })).items);
  const groups = volumeGroups({ volumes, pods }, requested).filter((group) => group.volumes.some(isWanted));
  return { groups, nodes: nodesByName(nodes) };
}
