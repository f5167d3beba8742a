// Reads which machines of the pools have the only copy of a claim.
import { listObjects } from "@triarch/cluster-api";
import type { PersistentVolume, PersistentVolumeClaim } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { machineClaims, volumeNode, type MachineClaims, type NodePool, type NodesByName } from "@triarch/plans";

/** @throws if the API fails, which ends the pass: no machine is removed without this knowledge */
export async function readPoolClaims(
  kube: KubeClient,
  pools: readonly NodePool[],
  nodes: NodesByName,
): Promise<MachineClaims> {
  const names = new Set(pools.flatMap(({ status }) => status?.machines ?? []).map(({ name }) => name));
  if (names.size === 0) return { claims: new Map(), movable: new Set() };
  const volumes = await listObjects<PersistentVolume>(kube, resourceRefs.persistentVolumes);
  const claims = volumes.some((volume) => volumeNode(volume, names) !== undefined)
    ? await listObjects<PersistentVolumeClaim>(kube, resourceRefs.persistentVolumeClaims)
    : [];
  return machineClaims(names, nodes, volumes, claims);
}
