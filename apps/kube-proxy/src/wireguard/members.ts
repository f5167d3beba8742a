// The members of the WireGuard mesh, from the Host objects. Pure.
import { parseWireGuardRecord, type WireGuardRecord } from "@triarch/apimachinery";
import type { KubeObject } from "@triarch/client";
import type { Member } from "@triarch/wireguard";
import { apiServerIps, podRangesOf, type ClusterView } from "../cluster-state.ts";

export const hostsRef = {
  group: "triarch.dev",
  version: "v1alpha1",
  resource: "hosts",
  kind: "Host",
  namespaced: false,
};

export interface HostObject extends KubeObject {
  readonly status?: { readonly wireguard?: unknown };
}

export function recordOf(host: HostObject): WireGuardRecord | undefined {
  return parseWireGuardRecord(host.status?.wireguard);
}

/** Servers come first, and then the oldest agents, so that a newcomer cannot take an address from any of them. */
export function membersOf(
  hosts: readonly HostObject[],
  { nodes, slices }: Pick<ClusterView, "nodes" | "slices">,
  clusterCidrs: readonly string[],
): Member[] {
  const workingServers = apiServerIps(slices);
  const ranked = hosts.flatMap((host) => {
    const record = recordOf(host);
    if (record === undefined) return [];
    const { name = "", creationTimestamp = "", ownerReferences = [] } = host.metadata ?? {};
    const node = nodes.get(name);
    const isServer = record.directPorts !== undefined;
    // Deleting its Node removes an agent. Its Host follows only when the garbage collector runs.
    if (!isServer && !ownerReferences.some(({ uid }) => uid === node?.metadata?.uid)) return [];
    const canRelay = isServer && node !== undefined && workingServers.includes(record.address);
    const member = { ...record, name, podCidrs: podRangesOf(node, clusterCidrs), canRelay };
    return [{ member, rank: `${isServer ? 0 : 1} ${creationTimestamp} ${name}` }];
  });
  return ranked.sort((left, right) => (left.rank < right.rank ? -1 : 1)).map(({ member }) => member);
}
