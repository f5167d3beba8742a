// Reads which machines of the pools have the only copy of a claim.
import { listObjects } from "@triarch/cluster-api";
import type { PersistentVolume, PersistentVolumeClaim } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { localClaims, volumeNode, type NodePool } from "@triarch/plans";

/** @throws if the API fails, which ends the pass: no machine is removed without this knowledge */
export async function readPoolClaims(
  kube: KubeClient,
  pools: readonly NodePool[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const names = new Set(pools.flatMap(({ status }) => status?.machines ?? []).map(({ name }) => name));
  if (names.size === 0) return new Map();
  const volumes = (await listObjects<PersistentVolume>(kube, resourceRefs.persistentVolumes)).filter(
    (volume) => volumeNode(volume, names) !== undefined,
  );
  if (volumes.length === 0) return new Map();
  const claims = await listObjects<PersistentVolumeClaim>(kube, resourceRefs.persistentVolumeClaims);
  return localClaims(names, volumes, claims);
}
