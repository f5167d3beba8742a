// Keeps the routes to other nodes' pods and to the Service range, the tunnel and the pods' bridge.
import { canonicalAddress } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import {
  connectedLink,
  linkWithAddress,
  listLinks,
  ownRoutes,
  routeProtocol,
  syncRouting,
  tunnelName,
  type Link,
  type Peer,
  type Route,
} from "@triarch/cni";
import type { Component } from "@triarch/client";
import { hostNames } from "@triarch/machine";
import { containsAddress, familyOf } from "@triarch/packet-rules";
import { holdAddresses, releaseAddress } from "./addresses.ts";
import {
  apiPorts,
  apiService,
  internalIps,
  apiServerIps,
  onNodeChange,
  podCidrsOf,
  podRangesOf,
  serviceKeyOf,
  type ClusterInformers,
} from "./cluster-state.ts";
import type { ProxyFlags } from "./flags.ts";
import { NetworkChanges } from "./network-changes.ts";
import type { PathProber, ProbeTarget } from "./path-prober.ts";
import { repairBridge } from "./pod-bridge.ts";
import { SyncLoop } from "./sync-loop.ts";
import type { Tunnel } from "./wireguard/tunnel.ts";

/** Probes need IPv4 pod addresses. Without them, a peer in a connected subnet is routed to directly. */
export function probesPaths({ nodeRoutes, podRouting, clusterCidr }: ProxyFlags): boolean {
  return nodeRoutes && podRouting === "auto" && clusterCidr.some(isIpv4);
}

/** The first address of the IPv4 pod range. */
export function probeAddressOf(podCidrs: readonly string[]): string | undefined {
  return podCidrs.find(isIpv4)?.split("/")[0];
}

interface Routing {
  readonly flags: ProxyFlags;
  readonly informers: ClusterInformers;
  readonly prober: PathProber;
  readonly tunnel?: Tunnel | undefined;
}

/** The loop must run only after the informers have synced. */
export function podRoutingLoop({
  flags,
  informers,
  prober,
  tunnel,
  component,
}: Routing & { readonly component: Component }): SyncLoop {
  const changes = new NetworkChanges();
  const loop: SyncLoop = new SyncLoop("routes", flags.syncPeriod, async () => {
    if (!(await changes.isCheckDue()) && loop.problem === undefined) return;
    const families = flags.clusterCidr.map(familyOf);
    const node = informers.nodes.lister.get(flags.nodeName);
    tunnel?.plan(hostAddressesOf(flags, informers));
    const peers = flags.nodeRoutes ? plainPeersOf(flags, informers, tunnel) : [];
    const source = probesPaths(flags) ? probeAddressOf(podCidrsOf(node)) : undefined;
    const links = await linksHolding(source);
    await releaseStaleAddresses(flags, links, source);
    if (flags.nodeRoutes) await repairBridge(component, podCidrsOf(node), links);
    const targets = probesPaths(flags) ? await probeTargets({ flags, informers, prober }, peers, links) : [];
    prober.source = source;
    const targetOf = new Map(targets.map((target) => [target.ip, target]));
    const tunnelProblems = await applyTunnel(tunnel, links);
    const { routes = [], fallbackRoutes } = tunnel?.routes(tunnelProblems.length === 0) ?? {};
    const routing = {
      mode: flags.podRouting,
      tunnelPort: flags.vxlanPort,
      families,
      ownIps: flags.nodeIp.length > 0 ? flags.nodeIp : internalIps(node),
      peers: peers.map((peer) => withVerdict(peer, targetOf.get(peer.ips.find(isIpv4) ?? ""), prober)),
      serviceCidrs: flags.serviceCidr.filter((cidr) => families.includes(familyOf(cidr))),
      // Behind NAT, the host's address is on the loopback interface.
      serviceDevice: flags.wireguard && tunnelProblems.length === 0 ? hostNames.wireGuard : undefined,
      extraRoutes: routes,
      fallbackRoutes,
    };
    const problems = [...tunnelProblems, ...(await syncRouting(routing, links))];
    prober.setTargets(flags.host || source !== undefined ? targets : []);
    if (problems.length > 0) throw new Error(problems.join("; "));
  });
  const request = (): void => {
    changes.invalidate();
    loop.request();
  };
  prober.onChange = request;
  if (tunnel !== undefined) tunnel.onDue = request;
  onNodeChange(informers.nodes, request);
  informers.slices.onChange(({ object }) => {
    if (serviceKeyOf(object) === apiService) request();
  });
  return loop;
}

/** @returns what has failed */
async function applyTunnel(tunnel: Tunnel | undefined, links: readonly Link[]): Promise<string[]> {
  try {
    await tunnel?.apply(links);
    return [];
  } catch (error) {
    return [`cannot set up WireGuard: ${messageOf(error)}`];
  }
}

function withVerdict(peer: Peer, target: ProbeTarget | undefined, prober: PathProber): Peer {
  if (target === undefined) return peer;
  const route = prober.routeTo(target);
  return {
    ips: peer.ips,
    podCidrs: route === undefined ? [] : peer.podCidrs,
    probeAddress: probeAddressOf(peer.podCidrs),
    needsTunnel: route === "tunnel",
  };
}

/** Adds this node's probe address if it is missing. */
async function linksHolding(source: string | undefined): Promise<readonly Link[]> {
  const links = await listLinks();
  if (source === undefined || linkWithAddress(links, source) !== undefined) return links;
  await holdAddresses([{ ip: source, device: "lo" }], "forever");
  return listLinks();
}

/** The peers to probe: those in a connected subnet. */
async function probeTargets(
  { flags, informers: { slices }, prober }: Routing,
  peers: readonly Peer[],
  links: readonly Link[],
): Promise<ProbeTarget[]> {
  let routes: readonly Route[] | undefined;
  // A server that is not a node needs no route to another server.
  const servers = flags.host ? [] : apiServerIps(slices.lister);
  const targets = new Map<string, ProbeTarget>();
  for (const { ips, podCidrs } of peers) {
    const ip = ips.find(isIpv4) ?? "127.0.0.1";
    const isNeighbour = !ip.startsWith("127.") && connectedLink(links, ip) && !linkWithAddress(links, ip);
    const probeAddress = probeAddressOf(podCidrs);
    const port = probeAddress === undefined ? apiPorts(slices.lister)[0] : flags.healthzPort;
    if (!isNeighbour || targets.has(ip) || port === undefined) continue;
    if (probeAddress === undefined && !servers.includes(ip)) continue;
    // The prober's verdict replaces the kernel's route, so that is read only for a new peer.
    if (!prober.knows(ip)) routes ??= await ownRoutes("IPv4");
    const device = routes?.find(({ dst }) => dst === podCidrs.find(isIpv4))?.dev;
    targets.set(ip, { ip, probeAddress, port, initialRoute: routeKindOf(device) });
  }
  return [...targets.values()];
}

function routeKindOf(device: string | undefined): ProbeTarget["initialRoute"] {
  if (device === undefined || device === hostNames.wireGuard) return undefined;
  return device === tunnelName ? "tunnel" : "direct";
}

/** The address of a former pod range now belongs to another node, and a former DNS address may belong to a Service. */
async function releaseStaleAddresses(
  flags: ProxyFlags,
  links: readonly Link[],
  source: string | undefined,
): Promise<void> {
  const ranges = [...flags.clusterCidr, ...flags.serviceCidr];
  for (const { ip, metric } of links.find(({ name }) => name === "lo")?.addresses ?? []) {
    const isOurs = metric === routeProtocol && ranges.some((cidr) => containsAddress(cidr, ip));
    if (isOurs && ip !== source && !flags.clusterDns.map(canonicalAddress).includes(ip))
      await releaseAddress({ ip, device: "lo" });
  }
}

/** The addresses from which the other hosts send VXLAN packets, sorted. */
export function tunnelSources(flags: ProxyFlags, informers: ClusterInformers, tunnel: Tunnel | undefined): string[] {
  return [...new Set(plainPeersOf(flags, informers, tunnel).flatMap(({ ips }) => ips.find(isIpv4) ?? []))].sort();
}

/** The advertised addresses of the other hosts. */
export function hostAddressesOf(flags: ProxyFlags, informers: ClusterInformers): string[] {
  return peersOf(flags, informers).flatMap(({ ips }) => ips.slice(0, 1));
}

/** Those that WireGuard does not carry. */
function plainPeersOf(flags: ProxyFlags, informers: ClusterInformers, tunnel: Tunnel | undefined): Peer[] {
  return peersOf(flags, informers).filter(({ ips }) => tunnel?.carries(ips[0] ?? "") !== true);
}

/** Nodes first. */
function peersOf(flags: ProxyFlags, { nodes, slices }: ClusterInformers): Peer[] {
  // Servers need a tunnel for replies even if they are not nodes.
  const servers = apiServerIps(slices.lister);
  const workers = nodes.lister
    .list()
    .filter((node) => node.metadata?.name !== flags.nodeName)
    .map((node) => ({
      ips: internalIps(node),
      podCidrs: podRangesOf(node, flags.clusterCidr),
    }));
  return [...workers, ...[...servers, ...flags.tunnelPeer].map((ip) => ({ ips: [ip], podCidrs: [] }))];
}

function isIpv4(addressOrCidr: string): boolean {
  return familyOf(addressOrCidr) === "IPv4";
}
