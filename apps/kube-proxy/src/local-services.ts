// A Service as this host serves it. Pure.
import {
  grantedLbPool,
  isBalancerNode,
  isOnHostAddresses,
  lbPoolLabel,
  selectsBalancerNodes,
  wantedLbPool,
  type Service,
} from "@triarch/apimachinery";
import { containsAddress, type ProtectedHosts } from "@triarch/packet-rules";
import { excludeLabel } from "./announcer-election.ts";
import type { ClusterView } from "./cluster-state.ts";
import type { ProxyFlags } from "./flags.ts";

/** Loopback, link-local and the tunnel's own addresses. */
const internalRanges = [
  "127.0.0.0/8",
  "169.254.0.0/16",
  "240.0.0.0/4",
  "::1/128",
  "fe80::/10",
  "fd74:7269:6172:6368::/64",
];

export function asServedHere(service: Service, flags: ProxyFlags, hosts: ProtectedHosts): Service {
  const listed = isOnHostAddresses(service) ? (service.status?.loadBalancer?.ingress ?? []) : [];
  if (listed.length === 0) return flags.host ? { ...withoutNodePorts(service), status: {} } : service;
  // After an edit of the label, the two differ until the controller has found the ports free in the new pool.
  const pools = [wantedLbPool(service, hosts.lbPool?.selectsNodes === true), grantedLbPool(service)];
  const isInPool = pools.every((pool) => pool === "" || pool === hosts.lbPool?.name);
  // Traffic for another host's address is left to that host, so a Node cannot capture any by reporting a foreign one.
  const ips = [
    ...listed.flatMap(({ ip, ipMode }) => (ip !== undefined && ip === flags.virtualIp && ipMode === "VIP" ? [ip] : [])),
    ...(isInPool && listed.some(({ ipMode }) => ipMode === "Proxy") ? (hosts.balancerIps ?? []) : []),
  ];
  const ingress = ips.map((ip) => ({ ...listed[0], ip, ipMode: "VIP" }));
  return {
    ...(flags.host ? withoutNodePorts(service) : service),
    status: { ...service.status, loadBalancer: { ingress } },
  };
}

export function lbPoolOf(flags: ProxyFlags, nodes: ClusterView["nodes"]): ProtectedHosts["lbPool"] {
  const name = nodes.get(flags.nodeName)?.metadata?.labels?.[lbPoolLabel];
  return { name, selectsNodes: selectsBalancerNodes(nodes.list()) };
}

/** This node's addresses on which it serves the load balancers of the pool `nodes`. */
export function balancerIpsOf(
  flags: ProxyFlags,
  { interfaceIps, ownIps, openCidrs }: ProtectedHosts,
  { nodes, services }: Pick<ClusterView, "nodes" | "services">,
): string[] {
  const node = nodes.get(flags.nodeName);
  if (flags.host || node?.metadata?.labels?.[excludeLabel] !== undefined) return [];
  if (!isBalancerNode(node, "", selectsBalancerNodes(nodes.list()))) return [];
  const announced = services
    .byIndex("type", "LoadBalancer")
    .filter((service) => !isOnHostAddresses(service))
    .flatMap(({ status }) => status?.loadBalancer?.ingress ?? []);
  const floating = new Set([...flags.serverIp, ...announced.map(({ ip }) => ip)]);
  const isIn = (cidrs: readonly string[], ip: string): boolean => cidrs.some((cidr) => containsAddress(cidr, ip));
  return [...new Set(interfaceIps)]
    .filter((ip) => ownIps.includes(ip) || !floating.has(ip))
    .filter((ip) => !isIn([...internalRanges, ...flags.clusterCidr, ...flags.serviceCidr], ip))
    .filter((ip) => openCidrs === undefined || isIn(openCidrs, ip));
}

/** A host that is not a node opens no node ports, and has no local endpoints. */
function withoutNodePorts(service: Service): Service {
  const ports = (service.spec?.ports ?? []).map((port) => ({ ...port, nodePort: 0 }));
  return {
    ...service,
    spec: { ...service.spec, ports, externalTrafficPolicy: "Cluster", internalTrafficPolicy: "Cluster" },
  };
}
