// The iptables rules of the WireGuard tunnel. Pure.
//
// Routes decide what enters the tunnel, and another program can remove them. These rules do not depend on routes: they
// drop the cluster's traffic on every other interface, in both directions.
import type { HostPlace } from "@triarch/apimachinery";
import type { IpFamily, Jump, Section } from "@triarch/iptables";
import { hostNames } from "@triarch/machine";
import { familyOf, hostCidr } from "@triarch/packet-rules";
import { portsOutsideTunnel, type OwnEnd } from "@triarch/wireguard";
import { tunnelRanges } from "../cluster-callers.ts";
import type { ProxyFlags } from "../flags.ts";

const { wireGuard: device, podBridge } = hostNames;
const chains = {
  input: "TRIARCH-SEAL-INPUT",
  forward: "TRIARCH-SEAL-FORWARD",
  output: "TRIARCH-SEAL-OUTPUT",
  /** Packets that have arrived on another interface, for a pod. */
  arriving: "TRIARCH-SEAL-ARRIVING",
  /** Packets that are about to leave on another interface. */
  leaving: "TRIARCH-SEAL-LEAVING",
  clamp: "TRIARCH-SEAL-CLAMP",
} as const;
/** It exists while nothing is accepted in plain text. */
export const sealedMarker = "TRIARCH-SEALED";
/** They quote the packet that caused them. Neighbor discovery is ICMPv6 too, and must pass. */
const icmpErrors = {
  IPv4: ["icmp"],
  IPv6: [1, 2, 3, 4].map((type) => `ipv6-icmp -m icmp6 --icmpv6-type ${type}`),
} as const;

export interface TunnelFacts {
  readonly own: OwnEnd;
  /** The hosts whose traffic is encrypted. */
  readonly carried: readonly HostPlace[];
  /** That is all of them. */
  readonly isSealed: boolean;
}

interface Scope {
  readonly flags: ProxyFlags;
  readonly family: IpFamily;
  readonly facts: TunnelFacts;
  readonly cluster: string;
}

export function isSealChain(chain: string): boolean {
  return [...Object.values(chains), sealedMarker].includes(chain);
}

/** They come before all others, which accept established connections. */
export const sealJumps: readonly Jump[] = [
  { table: "filter", chain: "INPUT", rule: `-j ${chains.input}` },
  { table: "filter", chain: "FORWARD", rule: `-j ${chains.forward}` },
  { table: "filter", chain: "FORWARD", rule: `-j ${chains.clamp}` },
  { table: "filter", chain: "OUTPUT", rule: `-j ${chains.output}` },
];

/** @param facts undefined once the tunnel is gone. The targets of `sealJumps` then stay, empty. */
export function sealRules(flags: ProxyFlags, family: IpFamily, facts: TunnelFacts | undefined): Section {
  const cluster = flags.clusterCidr.find((cidr) => familyOf(cidr) === family) ?? "";
  if (facts?.isSealed !== true) return { filter: { chains: Object.values(chains), rules: [] } };
  const scope = { flags, family, facts, cluster };
  const rules = [...arrivingRules(scope), ...leavingRules(scope)];
  return { filter: { chains: [...Object.values(chains), sealedMarker], rules } };
}

/** Pods keep the MTU that they started with, and an outside client may never get the ICMP error for a larger segment. */
export const clampRules: Section = {
  filter: {
    chains: [],
    rules: ["-i", "-o"].map(
      (side) =>
        `-A ${chains.clamp} ${side} ${device} -p tcp -m tcp --tcp-flags SYN,RST SYN -j TCPMSS --clamp-mss-to-pmtu`,
    ),
  },
};

function arrivingRules({ flags, family, cluster }: Scope): string[] {
  const inside = [device, podBridge, "lo"];
  const clients = flags.podClientCidrs.filter((cidr) => familyOf(cidr) === family);
  return [
    ...inside.map((name) => `-A ${chains.input} -i ${name} -j RETURN`),
    ...[cluster, tunnelRanges[family]].map((range) => `-A ${chains.input} -s ${range} -j DROP`),
    `-A ${chains.forward} -j ${chains.arriving}`,
    ...inside.map((name) => `-A ${chains.arriving} -i ${name} -j RETURN`),
    `-A ${chains.arriving} -s ${cluster} -j DROP`,
    `-A ${chains.arriving} ! -d ${cluster} -j RETURN`,
    `-A ${chains.arriving} -s ${tunnelRanges[family]} -j DROP`,
    // What remains for pods is a response to their own connection to the outside, or a connection to a published port.
    `-A ${chains.arriving} -m conntrack --ctstate SNAT --ctdir REPLY -j RETURN`,
    `-A ${chains.arriving} -m conntrack --ctstate DNAT --ctdir ORIGINAL -j RETURN`,
    `-A ${chains.arriving} -m conntrack --ctstate RELATED -j RETURN`,
    ...clients.map((cidr) => `-A ${chains.arriving} -s ${cidr} -j RETURN`),
    `-A ${chains.arriving} -j DROP`,
  ];
}

function leavingRules({ family, facts: { own, carried }, cluster }: Scope): string[] {
  const inside = [device, podBridge, "lo"];
  const hosts = carried.filter(({ address }) => familyOf(address) === family);
  const ownPorts = portsOutsideTunnel(own);
  return [
    `-A ${chains.forward} -j ${chains.leaving}`,
    // The kernel has routed a translated packet again by now, but this chain still sees its first interface.
    `-A ${chains.output} -m conntrack --ctstate SNAT,DNAT -j RETURN`,
    `-A ${chains.output} -p udp -m udp --sport ${own.port} -j RETURN`,
    ...ownPorts.map((port) => `-A ${chains.output} ! -d ${cluster} -p tcp -m tcp --sport ${port} -j RETURN`),
    ...["tcp", "udp", "sctp", ...icmpErrors[family]].map(
      (protocol) => `-A ${chains.output} -p ${protocol} -j ${chains.leaving}`,
    ),
    ...inside.map((name) => `-A ${chains.leaving} -o ${name} -j RETURN`),
    ...[cluster, tunnelRanges[family]].map((range) => `-A ${chains.leaving} -d ${range} -j DROP`),
    ...hosts.flatMap((host) => {
      const to = `-A ${chains.leaving} -d ${hostCidr(host.address)}`;
      const exceptions = portsOutsideTunnel(host).map((port) => `${to} -p tcp -m tcp --dport ${port} -j RETURN`);
      return [...exceptions, `${to} -j DROP`];
    }),
  ];
}

/**
 * What the tunnel needs of a host's firewall, in the chains of `nodeRules`.
 * @param hostPorts the TCP ports that the other hosts use on this one. All of them authenticate their clients.
 */
export function tunnelInputRules(
  flags: ProxyFlags,
  family: IpFamily,
  { own, hostPorts }: { readonly own: OwnEnd; readonly hostPorts: readonly number[] },
): string[] {
  const cluster = flags.clusterCidr.find((cidr) => familyOf(cidr) === family) ?? "";
  const fromHosts = `-A TRIARCH-INPUT ! -s ${cluster} -i ${device}`;
  return [
    // An agent behind a router calls from any address, and WireGuard responds only to a known key.
    `-A TRIARCH-INPUT -p udp -m udp --dport ${own.port} -j ACCEPT`,
    `${fromHosts} -p udp -m udp --dport ${flags.healthzPort} -j ACCEPT`,
    ...hostPorts.map((port) => `${fromHosts} -p tcp -m tcp --dport ${port} -j ACCEPT`),
    // A server relays between agents behind routers. The receiver accepts that only from the relay that it has chosen.
    ...(flags.host ? [] : [`-A TRIARCH-FORWARD -i ${device} -o ${device} -j ACCEPT`]),
  ];
}

/**
 * Another host sees this node's pods and Services at this node's address, as without the tunnel, so its firewall treats
 * them alike. These rules must precede those of Kubernetes in their chain.
 */
export function tunnelSourceRules(
  flags: ProxyFlags,
  family: IpFamily,
  { own, podCidrs, prefix }: { readonly own: OwnEnd; readonly podCidrs: readonly string[]; readonly prefix: string },
): Section {
  if (familyOf(own.address) !== family) return {};
  const cluster = flags.clusterCidr.find((cidr) => familyOf(cidr) === family) ?? "";
  const toHosts = `! -d ${cluster} -o ${device}`;
  const pods = podCidrs.filter((cidr) => familyOf(cidr) === family).map((cidr) => `-s ${cidr} ${toHosts}`);
  const rules = [...pods, `${toHosts} -m mark --mark 0x4000/0x4000`].map(
    (match) => `-A ${prefix}POSTROUTING ${match} -j SNAT --to-source ${own.address} --random-fully`,
  );
  return { nat: { chains: [], rules } };
}
