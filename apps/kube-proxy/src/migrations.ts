// The rules that earlier releases left in the kernel. Pure.

/**
 * Up to 0.5.0, the CNI plugin portmap served hostPorts, and this chain jumps to one for each container. Other programs, such
 * as podman, use the same plugin, so a chain counts as ours only if its jump names our network.
 */
export const portmapChain = "CNI-HOSTPORT-DNAT";

type Chains = ReadonlyMap<string, readonly string[]>;

/** The chains of our pods. */
export function portmapPodChains(nat: Chains): string[] {
  return (nat.get(portmapChain) ?? []).flatMap(
    (rule) => /--comment "dnat name: \\"triarch\\" .* -j (CNI-DN-\w+)$/.exec(rule)?.[1] ?? [],
  );
}

/** For an uninstallation: also the shared chains, unless another network has a port in them. */
export function allPortmapChains(nat: Chains): string[] {
  const own = portmapPodChains(nat);
  const isInUse = nat.keys().some((chain) => chain.startsWith("CNI-DN-") && !own.includes(chain));
  return isInUse ? own : [...own, portmapChain, "CNI-HOSTPORT-SETMARK", "CNI-HOSTPORT-MASQ"];
}

/** Whether the chains are those of 0.1.0, which marked none as its own. The caller rules out Kubernetes' kube-proxy. */
export function areUnmarkedRules(nat: Chains, filter: Chains): boolean {
  return (
    ![...nat.keys(), ...filter.keys()].some((chain) => chain.startsWith("TRIARCH-")) &&
    filter.has("KUBE-PROXY-FIREWALL") &&
    filter.get("KUBE-FORWARD")?.length === 3
  );
}

/** Adds what 0.1.0 did not write: the marker, and the original value of the one sysctl that it changed. */
export function withMarks(
  filter: Chains,
  names: { readonly markerChain: string; readonly sysctlChain: string },
): Chains {
  const record = `-A ${names.sysctlChain} -m comment --comment "net/ipv4/conf/all/route_localnet=0"`;
  return new Map([...filter, [names.markerChain, []], [names.sysctlChain, [record]]]);
}
