// The routes and routing rules that lead into the tunnel. Pure.
//
// Pod ranges and tunnel addresses have routes in the main table. A host's advertised address cannot, because the tunnel's
// own packets go there, and so do those of the control plane, which must work while the tunnel does not. Its route is in a
// table of its own, and rules select that by protocol and port. Unlike a packet mark, those also hold when the kernel
// checks the reverse path, and they leave ARP alone.
import { cidrFamily, ipFamily, isBehindRouter, type HostPlace, type IpFamily } from "@triarch/apimachinery";
import type { Route } from "@triarch/cni";
import { hostNames } from "@triarch/machine";
import { tunnelAddresses, type Member } from "./mesh-plan.ts";

const { wireGuard: device, wireGuardTables: tables, wireGuardRulePriorities: priorities } = hostNames;

/** An operator must be able to log in from one host to another while the tunnel is broken. */
const sshPort = 22;
const ipv6MtuMin = 1280;
/** Behind the routes through the device. The kernel deletes those with it, and packets must then not leave unencrypted. */
const lastResortMetric = 4096;
const protocols = { icmp: 1, tcp: 6, udp: 17, icmpv6: 58, sctp: 132 } as const;

export interface OwnEnd extends HostPlace {
  readonly port: number;
  /** Those of the pod network. */
  readonly clusterCidrs: readonly string[];
}

export interface RoutingRule {
  readonly priority: number;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly isLocal?: boolean | undefined;
  readonly protocol?: number | undefined;
  readonly sourcePort?: number | undefined;
  readonly destinationPort?: number | undefined;
  /** In the words of `ip rule`. */
  readonly action: string;
}

/** IPv4 is always among them, because the probes of the MTU use it. */
export function familiesOf({ address, clusterCidrs }: Pick<OwnEnd, "address" | "clusterCidrs">): IpFamily[] {
  const hasIpv6 = ipFamily(address) === "IPv6" || clusterCidrs.some((cidr) => cidrFamily(cidr) === "IPv6");
  return hasIpv6 ? ["IPv4", "IPv6"] : ["IPv4"];
}

/** They need no peer and no device. */
export function lastResortRoutes(clusterCidrs: readonly string[]): Route[] {
  return clusterCidrs.map((dst) => ({ type: "unreachable", dst, dev: "lo", metric: lastResortMetric }));
}

/** Leads the probes of the MTU past the routes that their results limit. */
export const probeRoute: Route = { dst: "240.0.0.0/4", dev: device, table: String(tables.probes) };

/** @param mtu of the path, if that is below the device's */
export function podRoutes(own: OwnEnd, member: Member, mtu: number | undefined): Route[] {
  const addresses = tunnelAddresses(member.address);
  const destinations = [...familiesOf(own).map((family) => addresses[family]), ...member.podCidrs];
  return destinations.map((dst) => withMtu({ dst, dev: device }, mtu));
}

/** An agent behind a router needs none, because its address is its tunnel address. */
export function hostRoutes(own: OwnEnd, member: Member, mtu: number | undefined): Route[] {
  const { address: dst } = member;
  if (isBehindRouter(member) || !familiesOf(own).some((family) => family === ipFamily(dst))) return [];
  const table = String(tables.hosts);
  const source = ipFamily(dst) === ipFamily(own.address) ? { prefsrc: own.address } : {};
  return [
    withMtu({ dst, dev: device, table, ...source }, mtu),
    { type: "unreachable", dst, dev: "lo", table, metric: lastResortMetric },
  ];
}

function withMtu(route: Route, mtu: number | undefined): Route {
  if (mtu === undefined) return route;
  return { ...route, metrics: [{ mtu: route.dst.includes(":") ? Math.max(mtu, ipv6MtuMin) : mtu }] };
}

/** The TCP ports of a host that are reached outside the tunnel. */
export function portsOutsideTunnel(host: HostPlace): number[] {
  return isBehindRouter(host) ? [] : [sshPort, ...(host.directPorts ?? [])];
}

export function planRules(
  own: OwnEnd & { readonly probePort: number },
  members: readonly Member[],
  family: IpFamily,
): RoutingRule[] {
  const bypass = { priority: priorities.bypass, action: `goto ${priorities.end}` };
  const tunnel = { priority: priorities.tunnel, action: `lookup ${tables.hosts}` };
  const servers = members.filter(({ address }) => ipFamily(address) === family);
  const probes = {
    priority: priorities.bypass,
    to: probeRoute.dst,
    isLocal: true,
    protocol: protocols.udp,
    destinationPort: own.probePort,
    action: `lookup ${tables.probes}`,
  };
  const { tcp, udp, sctp, icmp, icmpv6 } = protocols;
  return [
    { priority: priorities.end, action: "nop" },
    { ...bypass, isLocal: true, protocol: udp, sourcePort: own.port },
    { ...bypass, protocol: tcp, destinationPort: sshPort },
    ...portsOutsideTunnel(own).map((sourcePort) => ({ ...bypass, isLocal: true, protocol: tcp, sourcePort })),
    ...servers.flatMap(({ address: to, directPorts = [] }) =>
      directPorts.map((destinationPort) => ({ ...bypass, to, protocol: tcp, destinationPort })),
    ),
    ...(family === "IPv4" ? [probes] : []),
    ...own.clusterCidrs.filter((cidr) => cidrFamily(cidr) === family).map((from) => ({ ...tunnel, from })),
    // An ICMP error quotes the packet that caused it.
    ...[tcp, udp, sctp, family === "IPv4" ? icmp : icmpv6].map((protocol) => ({ ...tunnel, protocol })),
  ];
}
