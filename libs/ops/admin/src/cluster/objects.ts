// The Cluster and Host objects. The leader creates them after a cluster's first start.
import { ApiError, TransportError, type KubeClient, type KubeObject } from "@triarch/client";
import type { RolloutStatus } from "@triarch/plans";
import { clusterName, objectRefs, type ClusterObject, type HostStatus } from "@triarch/cluster-api";

export type NamedHostStatus = HostStatus & { readonly name: string };

export function readClusterObject(client: KubeClient): Promise<ClusterObject | undefined> {
  return client.get<ClusterObject>(objectRefs.clusters, { name: clusterName }).catch(ignoreNotFound);
}

export async function readHosts(client: KubeClient): Promise<readonly NamedHostStatus[]> {
  const hosts = await client
    .list<KubeObject & { readonly status?: HostStatus }>(objectRefs.hosts)
    .catch(ignoreNotFound);
  return (hosts?.items ?? []).flatMap(({ metadata, status }) =>
    status?.role === undefined ? [] : [{ name: metadata?.name ?? "", ...status }],
  );
}

export function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof ApiError && error.code === 404)) throw error;
}

export function isRollingOut(rollout: RolloutStatus | undefined): boolean {
  return rollout?.phase === "Progressing" || rollout?.phase === "RollingBack";
}

export function isTransient(error: unknown): boolean {
  return (
    error instanceof TransportError ||
    (error instanceof ApiError && (error.code >= 500 || error.code === 409 || error.code === 429))
  );
}
