// How a host reaches the pods of other hosts: directly where the peer is in a connected subnet, otherwise over VXLAN.
// Tunnel addresses and MACs are derived from each host's IPv4 address, so hosts need not publish anything.
import { cidrFamily, containsAddress, ipFamily, settingDefaults, type IpFamily } from "@triarch/apimachinery";
import { hostNames } from "@triarch/machine";
import { linkWithAddress, podMtu, type Link } from "./links.ts";

export const tunnelName = hostNames.tunnel;
/** The default. */
export const tunnelPort = settingDefaults.vxlanPort;

export type RoutingMode = "auto" | "vxlan" | "direct";

/** Another host of the cluster. A server without a worker has no pod CIDRs. */
export interface Peer {
  readonly ips: readonly string[];
  readonly podCidrs: readonly string[];
  /** Use the tunnel although the peer is in a connected subnet. */
  readonly needsTunnel?: boolean;
  /** An IPv4 address that is routed directly in any case, to test that path. */
  readonly probeAddress?: string | undefined;
}

export interface RoutingInput {
  readonly mode: RoutingMode;
  readonly tunnelPort?: number;
  readonly families: readonly IpFamily[];
  readonly ownIps: readonly string[];
  readonly peers: readonly Peer[];
  readonly serviceCidrs: readonly string[];
  /** Of the routes to the Service range. By default, the interface that has this host's address. */
  readonly serviceDevice?: string | undefined;
  /** Those of WireGuard. A sync removes every route of ours that it is not given. */
  readonly extraRoutes?: readonly Route[] | undefined;
  /** Each is used if no other route has its destination. */
  readonly fallbackRoutes?: readonly Route[] | undefined;
}

/** A route, with the field names of `ip -json route`. */
export interface Route {
  readonly dst: string;
  readonly dev: string;
  readonly gateway?: string;
  readonly metric?: number;
  /** Its `dev` is then ignored. */
  readonly type?: "unreachable";
  readonly table?: string;
  readonly prefsrc?: string;
  readonly metrics?: readonly { readonly mtu?: number }[];
}

export interface TunnelEndpoint {
  readonly ip: string;
  readonly mac: string;
  readonly addresses: Readonly<Record<IpFamily, string>>;
}

export interface RoutingPlan {
  readonly routes: readonly Route[];
  readonly tunnel?: { readonly own: TunnelEndpoint; readonly mtu: number; readonly peers: readonly TunnelEndpoint[] };
  /** Peers that cannot be reached, each with the reason. */
  readonly problems: readonly string[];
}

/** High, so that a route of the administrator's to the Service range takes precedence. */
const serviceRouteMetric = 4096;

/** 10.1.2.3 gets 250.1.2.3, which is its low 28 bits in the reserved range 240.0.0.0/4. */
export function tunnelEndpoint(ip: string): TunnelEndpoint {
  const bytes = ip.split(".").map(Number);
  const hex = bytes.map((byte) => byte.toString(16).padStart(2, "0"));
  const addresses = {
    IPv4: bytes.with(0, (bytes[0] ?? 0) | 0xf0).join("."),
    // No group is zero or has a leading zero, so this is the form that `ip` prints.
    IPv6: `fd74:7269:6172:6368:${hex.map((byte) => `1${byte}`).join(":")}`,
  };
  return { ip, mac: `0e:74:${hex.join(":")}`, addresses };
}

/** Pure. A peer that cannot be reached does not affect the routes to others. */
export function planRouting(input: RoutingInput, links: readonly Link[]): RoutingPlan {
  const ownIp = input.ownIps.find((ip) => ipFamily(ip) === "IPv4");
  const own = ownIp === undefined || input.mode === "direct" ? undefined : tunnelEndpoint(ownIp);
  const uplink = linkWithAddress(links, ownIp ?? input.ownIps[0]);
  // The kernel needs a route to a Service address before it applies NAT, also on a host with no default route.
  const serviceDevice = input.serviceDevice ?? uplink?.name;
  const routes: Route[] =
    serviceDevice === undefined
      ? []
      : input.serviceCidrs.map((dst) => ({ dst, dev: serviceDevice, metric: serviceRouteMetric }));
  const endpoints = new Map(own === undefined ? [] : [[own.addresses.IPv4, own]]);
  const problems: string[] = [];
  for (const peer of input.peers) {
    if (peer.ips.length === 0 || peer.ips.some((ip) => ip.startsWith("127.") || linkWithAddress(links, ip))) continue;
    const underlay = peer.ips.find((ip) => ipFamily(ip) === "IPv4");
    const endpoint = own === undefined || underlay === undefined ? undefined : tunnelEndpoint(underlay);
    const probeHop = peer.probeAddress === undefined ? undefined : directHop(peer, "IPv4", links);
    if (peer.probeAddress !== undefined && probeHop !== undefined) routes.push({ dst: peer.probeAddress, ...probeHop });
    const prefersTunnel = input.mode === "vxlan" || (peer.needsTunnel === true && endpoint !== undefined);
    for (const family of input.families) {
      const cidrs = peer.podCidrs.filter((cidr) => cidrFamily(cidr) === family);
      const direct = prefersTunnel ? undefined : directHop(peer, family, links);
      const rival = endpoint && endpoints.get(endpoint.addresses.IPv4);
      if (direct !== undefined) {
        routes.push(...cidrs.map((dst) => ({ dst, ...direct })));
      } else if (endpoint === undefined) {
        problems.push(
          ...cidrs.map(
            (cidr) =>
              `no route to ${cidr}: its node is in no connected subnet, and VXLAN is off or lacks an IPv4 address`,
          ),
        );
      } else if (rival !== undefined && rival.ip !== endpoint.ip) {
        problems.push(`${endpoint.ip} and ${rival.ip} have the same tunnel address: renumber one of them`);
      } else {
        endpoints.set(endpoint.addresses.IPv4, endpoint);
        const gateway = endpoint.addresses[family];
        routes.push({ dst: gateway, dev: tunnelName }, ...cidrs.map((dst) => ({ dst, dev: tunnelName, gateway })));
      }
    }
  }
  routes.push(...(input.extraRoutes ?? []));
  const routed = new Set(routes.map(({ dst }) => dst));
  routes.push(...(input.fallbackRoutes ?? []).filter(({ dst }) => !routed.has(dst)));
  const peers = [...endpoints.values()].slice(1);
  if (own === undefined || peers.length === 0) return { routes, problems };
  return { routes, problems, tunnel: { own, mtu: podMtu(uplink), peers } };
}

function directHop(peer: Peer, family: IpFamily, links: readonly Link[]): Omit<Route, "dst"> | undefined {
  const gateway = peer.ips.find((ip) => ipFamily(ip) === family) ?? "";
  const link = connectedLink(links, gateway);
  return link && { gateway, dev: link.name };
}

/** The interface with a subnet that contains `ip`. */
export function connectedLink(links: readonly Link[], ip: string): Link | undefined {
  return links.find((link) => link.addresses.some(({ cidr }) => containsAddress(cidr, ip)));
}
