// The addresses and ports of the cluster's own hosts, which no Service may capture.
import { networkInterfaces } from "node:os";
import { componentPorts, type ServiceCIDR } from "@triarch/apimachinery";
import type { Lister } from "@triarch/client";
import type { ProtectedHosts } from "@triarch/packet-rules";
import { apiPorts as apiPortsOf, apiServerIps, nodeIps, type ClusterView } from "./cluster-state.ts";
import type { ProxyFlags } from "./flags.ts";
import { balancerIpsOf, lbPoolOf } from "./local-services.ts";
import { openCidrsOf } from "./open-addresses.ts";

/** Beyond this, the address that has not been published for the longest time is forgotten. */
const formerServersMax = 64;

type HostInformers = { readonly [Kind in "nodes" | "slices"]: { readonly lister: ClusterView[Kind] } } & {
  readonly ranges?: { readonly lister: Lister<ServiceCIDR> };
  readonly services?: { readonly lister: ClusterView["services"] };
};

/** The TCP ports of this host that no node port may take. */
export function reservedTcpPorts(flags: ProxyFlags): number[] {
  return [...new Set([...flags.reservedPorts, flags.healthPort, flags.healthzPort, ...metricsPorts(flags)])];
}

/** The port at which this kube-proxy serves metrics to the network, if it does. */
export function metricsPorts({ metricsAddress, securePort = 0 }: ProxyFlags): number[] {
  return metricsAddress === undefined || securePort === 0 ? [] : [securePort];
}

/** @returns a function that reads the current hosts. The informers must have synced before it is called. */
export function protectedHostsReader(
  flags: ProxyFlags,
  { nodes, slices, ranges, services }: HostInformers,
): () => ProtectedHosts {
  // A server that is down leaves the API's EndpointSlice, and needs its peer port in order to return.
  const seen = new Set<string>();
  return () => {
    const published = apiServerIps(slices.lister);
    for (const ip of published) {
      seen.delete(ip);
      seen.add(ip);
    }
    for (const ip of [...seen].slice(0, -formerServersMax)) seen.delete(ip);
    const serverIps = new Set([...flags.serverIp, ...published, ...seen]);
    const apiPorts = apiPortsOf(slices.lister);
    const supervisorPorts = apiPorts.map((port) => port + 1);
    const addedRanges = (ranges?.lister.list() ?? []).flatMap(({ spec }) => spec?.cidrs ?? []);
    const own = nodes.lister.get(flags.nodeName);
    const ownKubeletPort = own?.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? [];
    const hosts = {
      virtualIp: flags.virtualIp,
      ownIps: [...flags.nodeIp, ...[flags.privateAddress ?? []].flat(), ...nodeIps(own)],
      interfaceIps: Object.values(networkInterfaces()).flatMap((addresses = []) =>
        addresses.map(({ address }) => address),
      ),
      serverIps: [...serverIps].sort(),
      nodes: nodes.lister.list().flatMap((node) => {
        const ips = nodeIps(node);
        const kubeletPort = node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? componentPorts.kubelet;
        const serverPorts = ips.some((ip) => serverIps.has(ip)) ? [...apiPorts, ...flags.reservedPorts] : [];
        const tcpPorts = [kubeletPort, flags.healthzPort, ...metricsPorts(flags), ...supervisorPorts, ...serverPorts];
        return ips.map((ip) => ({ ip, tcpPorts }));
      }),
      tcpPorts: reservedTcpPorts(flags).concat(ownKubeletPort),
      udpPorts: flags.wireguard ? [flags.vxlanPort, flags.wireguardPort] : [flags.vxlanPort],
      serviceCidrs: [...new Set([...flags.serviceCidr, ...addedRanges])],
      openCidrs: openCidrsOf(flags, own),
    };
    return {
      ...hosts,
      balancerIps: services && balancerIpsOf(flags, hosts, { nodes: nodes.lister, services: services.lister }),
      lbPool: lbPoolOf(flags, nodes.lister),
    };
  };
}
