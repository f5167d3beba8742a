// Keeps the routes to other nodes' pods and to the Service range.
import { syncRouting, type Peer } from "@triarch/cni";
import { containsAddress, familyOf } from "@triarch/service-rules";
import {
  apiService,
  internalIps,
  masterIps,
  onNodeChange,
  podCidrsOf,
  serviceKeyOf,
  type ClusterInformers,
} from "./cluster-state.ts";
import type { ProxyFlags } from "./flags.ts";
import { SyncLoop } from "./sync-loop.ts";

/** The loop must run only after the informers have synced. */
export function podRoutingLoop(flags: ProxyFlags, informers: ClusterInformers): SyncLoop {
  const loop = new SyncLoop("routes", flags.syncPeriod, async () => {
    const families = flags.clusterCidr.map(familyOf);
    const problems = await syncRouting({
      mode: flags.podRouting,
      families,
      ownIps: flags.nodeIp.length > 0 ? flags.nodeIp : internalIps(informers.nodes.lister.get(flags.nodeName)),
      peers: flags.nodeRoutes ? peersOf(flags, informers) : [],
      serviceCidrs: flags.serviceCidr.filter((cidr) => families.includes(familyOf(cidr))),
    });
    if (problems.length > 0) throw new Error(problems.join("; "));
  });
  onNodeChange(informers.nodes, loop.request);
  informers.slices.onChange(({ object }) => {
    if (serviceKeyOf(object) === apiService) loop.request();
  });
  return loop;
}

function peersOf(flags: ProxyFlags, { nodes, slices }: ClusterInformers): Peer[] {
  // Masters need a tunnel for replies even if they are not nodes.
  const masters = masterIps(slices.lister);
  // A Node must not be able to attract the host's traffic to anything but pods.
  const isPodRange = (cidr: string): boolean => flags.clusterCidr.some((range) => isSubnet(cidr, range));
  const workers = nodes.lister
    .list()
    .filter((node) => node.metadata?.name !== flags.nodeName)
    .map((node) => ({
      ips: internalIps(node),
      podCidrs: podCidrsOf(node).filter(isPodRange),
    }));
  return [...workers, ...[...masters, ...flags.tunnelPeer].map((ip) => ({ ips: [ip], podCidrs: [] }))];
}

function isSubnet(cidr: string, range: string): boolean {
  const [address = "", length] = cidr.split("/");
  return containsAddress(range, address) && Number(length) >= Number(range.split("/")[1]);
}
