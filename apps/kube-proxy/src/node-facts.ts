// Collects what the rules of `node-rules.ts` depend on. Cost: linear in the nodes.
import { networkInterfaces } from "node:os";
import { componentPorts, isPort } from "@triarch/apimachinery";
import { containsAddress, hostCidr, networkCidr, type ProtectedHosts } from "@triarch/packet-rules";
import { apiPorts, internalIps, apiServerIps, podCidrsOf, type ClusterInformers } from "./cluster-state.ts";
import type { ProxyFlags } from "./flags.ts";
import type { NodeFacts } from "./node-rules.ts";
import { tunnelSources } from "./pod-routing.ts";
import { metricsPorts } from "./protected-hosts.ts";
import type { Tunnel } from "./wireguard/tunnel.ts";

/** The authenticated ports of a server's controller manager and scheduler. */
const serverMetricsPorts = [componentPorts.controllerManager, componentPorts.scheduler];

export function readNodeFacts(
  flags: ProxyFlags,
  informers: ClusterInformers,
  hosts: ProtectedHosts,
  tunnel?: Tunnel,
): NodeFacts {
  const node = informers.nodes.lister.get(flags.nodeName);
  const kubeletPort = node?.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0;
  const serverPorts = [...apiPorts(informers.slices.lister), ...serverMetricsPorts];
  const ownServerPorts = serverPorts.filter((port) => flags.reservedPorts.includes(port));
  // Not `hosts.serverIps`, which keeps the addresses of servers that have been removed.
  const hostIps = [
    ...informers.nodes.lister.list().flatMap(internalIps),
    ...apiServerIps(informers.slices.lister),
    ...flags.tunnelPeer,
  ];
  return {
    podCidrs: podCidrsOf(node),
    serviceCidrs: hosts.serviceCidrs.flatMap((cidr) => networkCidr(cidr) ?? []),
    podFacingPorts: [...new Set([kubeletPort, ...ownServerPorts, ...metricsPorts(flags)])].filter(isPort),
    tunnelSources: tunnelSources(flags, informers, tunnel),
    wireGuard: tunnel?.facts,
    // Anyone can forge a source address outside the tunnel.
    hostIps: tunnel?.facts?.isSealed === true ? [] : [...new Set(hostIps)].sort(),
    // The virtual IP is among the servers' addresses.
    publicCidrs: hosts.openCidrs ?? [...new Set([...hosts.ownIps, ...flags.serverIp])].map(hostCidr),
    secondaryIps: secondaryIps([...flags.nodeIp, ...internalIps(node)]),
  };
}

/** Those of `ips` that lie in the subnet of another address of their interface. */
function secondaryIps(ips: readonly string[]): NodeFacts["secondaryIps"] {
  const addresses = Object.entries(networkInterfaces()).flatMap(([label, assigned = []]) =>
    // An alias such as eth0:1 is not an interface.
    assigned.map(({ address: ip, cidr }) => ({ ip, cidr: cidr ?? "", device: label.replace(/:.*/, "") })),
  );
  return addresses.filter(
    ({ ip, device }) =>
      ips.includes(ip) &&
      /^[\w.-]+$/.test(device) &&
      addresses.some((other) => other.device === device && other.ip !== ip && containsAddress(other.cidr, ip)),
  );
}
