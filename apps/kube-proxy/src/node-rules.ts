// The rules that Kubernetes leaves to a network provider: forwarding, masquerading of pod egress, and host ports we use.
// Pure. They come before the host's firewall, so each rule that accepts names a source or a port that a user has published.
import { componentPorts } from "@triarch/apimachinery";
import { tunnelName } from "@triarch/cni";
import type { IpFamily, Jump, Section } from "@triarch/iptables";
import { hostNames } from "@triarch/machine";
import { familyOf, hostCidr } from "@triarch/packet-rules";
import type { ProxyFlags } from "./flags.ts";
import { connectionMatch, hostPortJumps, type HostPort } from "./host-ports/host-port-rules.ts";
import { jumps } from "./jumps.ts";
import { probeAddressOf, probesPaths } from "./pod-routing.ts";
import { tunnelInputRules, type TunnelFacts } from "./wireguard/seal-rules.ts";

/** Accepts the cluster's hosts and pods. */
const membersChain = "TRIARCH-MEMBERS";
/** Accepts those, and the networks of `--pod-client-cidrs`. */
export const clientsChain = "TRIARCH-CLIENTS";
/** Accepts what a user has published, from any source. */
const publishedChain = "TRIARCH-PUBLISHED";
const masqueradeMark = "-m mark --mark 0x4000/0x4000";

/** NetworkPolicy and lost nodes come before anything that accepts a packet. Services come before the node's own rules. */
export function allJumps(prefix: string): Jump[] {
  return [
    { table: "filter", chain: "FORWARD", rule: "-j TRIARCH-POLICY" },
    { table: "filter", chain: "INPUT", rule: "-j TRIARCH-POLICY" },
    { table: "filter", chain: "FORWARD", rule: "-j TRIARCH-LOST" },
    ...jumps.map((jump) => ({ ...jump, rule: jump.rule.replace("KUBE-", prefix) })),
    { table: "filter", chain: "FORWARD", rule: "-j TRIARCH-FORWARD" },
    { table: "filter", chain: "INPUT", rule: "-j TRIARCH-INPUT" },
    { table: "nat", chain: "PREROUTING", rule: "-j TRIARCH-DNS" },
    { table: "nat", chain: "OUTPUT", rule: "-j TRIARCH-DNS" },
    { table: "nat", chain: "POSTROUTING", rule: "-j TRIARCH-POSTROUTING" },
    { table: "filter", chain: "FORWARD", rule: "-j TRIARCH-OUTSIDERS", isLast: true },
    ...hostPortJumps,
  ];
}

/** Lists may have both IP families. */
export interface NodeFacts {
  /** This node's own. */
  readonly podCidrs: readonly string[];
  readonly serviceCidrs: readonly string[];
  /** The TCP ports of this host that its pods may use whatever the host's firewall says. */
  readonly podFacingPorts: readonly number[];
  /** The IPv4 addresses from which the other hosts send VXLAN packets. */
  readonly tunnelSources: readonly string[];
  readonly hostIps: readonly string[];
  readonly wireGuard?: TunnelFacts | undefined;
  /** The addresses on which hostPorts are open whatever the host's firewall says. */
  readonly publicCidrs: readonly string[];
  /** Those of this host's addresses in the cluster that the kernel might not choose as a source. */
  readonly secondaryIps: readonly { readonly ip: string; readonly device: string }[];
}

interface Scope extends NodeFacts {
  readonly flags: ProxyFlags;
  readonly family: IpFamily;
  readonly cluster: string;
  readonly own: string | undefined;
}

/** Whether these rules decide what is forwarded. With a third-party network, those of Kubernetes do. */
export function ownsForwarding({ nodeRoutes, host }: ProxyFlags): boolean {
  return nodeRoutes && !host;
}

/** Declares the targets of `allJumps`, except those of Services and hostPorts. */
export function nodeRules(flags: ProxyFlags, family: IpFamily, facts: NodeFacts): Section {
  const [cluster = ""] = ofFamily(family, flags.clusterCidr);
  const scope = { ...facts, flags, family, cluster, own: ofFamily(family, facts.podCidrs)[0] };
  const forwards = ownsForwarding(flags);
  const entryChains = ["POLICY", "FORWARD", "INPUT", "TUNNEL", "LOST", "OUTSIDERS"].map((name) => `TRIARCH-${name}`);
  return {
    nat: { chains: ["TRIARCH-DNS", "TRIARCH-POSTROUTING"], rules: forwards ? egressRules(scope) : [] },
    filter: {
      chains: [...entryChains, membersChain, clientsChain, publishedChain],
      rules: [
        ...sourceRules(scope),
        ...inputRules(scope),
        ...tunnelRules(scope),
        ...wireGuardRules(scope),
        ...(forwards ? forwardRules(scope) : virtualIpRules(scope)),
      ],
    },
  };
}

/**
 * On the host's other addresses, such as a public one beside the cluster's, a rule of the firewall may deny a hostPort. What
 * it does not deny is accepted at the end of FORWARD. This section must follow that of `nodeRules`.
 */
export function publishedRules(hostPorts: readonly HostPort[]): Section {
  const onAllAddresses = hostPorts.filter(({ hostIp }) => hostIp === undefined);
  const rules = onAllAddresses.map((port) => `-A ${publishedChain} ${connectionMatch(port)} -j RETURN`);
  return { filter: { chains: [], rules: [...rules, `-A ${publishedChain} -j ACCEPT`] } };
}

/** Other nodes accept only the address that the cluster knows. These rules must precede those of Kubernetes in their chain. */
export function ownSourceRules(flags: ProxyFlags, family: IpFamily, prefix: string, facts: NodeFacts): Section {
  const [cluster] = ofFamily(family, flags.clusterCidr);
  const own = facts.secondaryIps.find(({ ip }) => familyOf(ip) === family);
  if (own === undefined || !flags.nodeRoutes) return {};
  const toPods = `-d ${cluster} -o ${own.device}`;
  const matches = [`${toPods} ${masqueradeMark}`, `! -s ${cluster} ${toPods} -m addrtype --src-type LOCAL`];
  const rules = matches.map((match) => `-A ${prefix}POSTROUTING ${match} -j SNAT --to-source ${own.ip} --random-fully`);
  return { nat: { chains: [], rules } };
}

function sourceRules({ flags, family, cluster, hostIps, wireGuard }: Scope): string[] {
  const tunnels = wireGuard === undefined ? [tunnelName] : [tunnelName, hostNames.wireGuard];
  return [
    `-A ${membersChain} -s ${cluster} -j ACCEPT`,
    // Only the cluster's hosts can send into a tunnel.
    ...["lo", ...tunnels].map((device) => `-A ${membersChain} -i ${device} -j ACCEPT`),
    ...ofFamily(family, hostIps).map((ip) => `-A ${membersChain} -s ${hostCidr(ip)} -j ACCEPT`),
    `-A ${clientsChain} -j ${membersChain}`,
    ...ofFamily(family, flags.podClientCidrs).map((cidr) => `-A ${clientsChain} -s ${cidr} -j ACCEPT`),
  ];
}

function inputRules({ flags, own, podFacingPorts }: Scope): string[] {
  if (flags.host) return [];
  const memberPorts = [
    flags.healthzPort,
    ...(flags.reservedPorts.includes(componentPorts.guard) ? [componentPorts.guard] : []),
  ];
  // A pod reaches its own host with its pod address, and other hosts with its node's.
  const podPorts = flags.nodeRoutes && own !== undefined ? podFacingPorts : [];
  return [
    ...memberPorts.map((port) => `-A TRIARCH-INPUT -p tcp -m tcp --dport ${port} -j ${membersChain}`),
    ...podPorts.map((port) => `-A TRIARCH-INPUT -s ${own} -p tcp -m tcp --dport ${port} -j ACCEPT`),
  ];
}

function tunnelRules({ flags, family, cluster, tunnelSources }: Scope): string[] {
  if (!flags.nodeRoutes || flags.podRouting === "direct" || family !== "IPv4") return [];
  const vxlan = `-p udp -m udp --dport ${flags.vxlanPort}`;
  return [
    // A pod that could send VXLAN packets could forge any source address, and so bypass NetworkPolicy.
    `-A TRIARCH-INPUT -s ${cluster} ${vxlan} -j DROP`,
    `-A TRIARCH-FORWARD -s ${cluster} ! -d ${cluster} ${vxlan} -j DROP`,
    // The tunnel listens on every address, and a packet that enters it reaches every pod.
    `-A TRIARCH-INPUT ${vxlan} -j TRIARCH-TUNNEL`,
    ...tunnelSources.map((ip) => `-A TRIARCH-TUNNEL -s ${ip}/32 -j RETURN`),
    "-A TRIARCH-TUNNEL -j DROP",
  ];
}

function wireGuardRules({ flags, family, podFacingPorts, wireGuard }: Scope): string[] {
  if (wireGuard === undefined) return [];
  const hostPorts = [...new Set([...podFacingPorts, ...flags.reservedPorts])];
  return tunnelInputRules(flags, family, { own: wireGuard.own, hostPorts });
}

/** Docker sets the policy of FORWARD to DROP. Established connections have been accepted before these rules. */
function forwardRules({ family, cluster, serviceCidrs, publicCidrs }: Scope): string[] {
  const sentTo = (cidr: string): string => `-m conntrack --ctstate DNAT --ctorigdst ${cidr}`;
  return [
    `-A TRIARCH-FORWARD -s ${cluster} -j ACCEPT`,
    ...ofFamily(family, serviceCidrs).flatMap((cidr) => [
      `-A TRIARCH-FORWARD ${sentTo(cidr)} -j ${clientsChain}`,
      `-A TRIARCH-FORWARD ${sentTo(cidr)} -j RETURN`,
      // firewalld accepts every translated connection, so it would not keep an outsider from a cluster IP.
      `-A TRIARCH-OUTSIDERS ${sentTo(cidr)} -j DROP`,
    ]),
    // What remains of the translated connections is for node ports, load balancers, external IPs and hostPorts.
    `-A TRIARCH-FORWARD ${masqueradeMark} -j ACCEPT`,
    `-A TRIARCH-FORWARD -d ${cluster} -m conntrack --ctstate DNAT -j ${publishedChain}`,
    ...ofFamily(family, publicCidrs).map((cidr) => `-A ${publishedChain} ${sentTo(cidr)} -j ACCEPT`),
    `-A TRIARCH-FORWARD -d ${cluster} -j ${clientsChain}`,
  ];
}

/** A server that is not a node forwards for the load balancers on the virtual IP, but is no way into the cluster otherwise. */
function virtualIpRules({ flags: { host, virtualIp }, family, cluster }: Scope): string[] {
  if (!host || virtualIp === undefined || familyOf(virtualIp) !== family) return [];
  return [
    `-A TRIARCH-FORWARD -m conntrack --ctstate DNAT --ctorigdst ${virtualIp} -j ACCEPT`,
    ...[`-d ${cluster}`, masqueradeMark].map((match) => `-A TRIARCH-OUTSIDERS ${match} -j DROP`),
  ];
}

function egressRules({ flags, family, cluster, own }: Scope): string[] {
  if (own === undefined) return [];
  const probeAddress = probesPaths(flags) ? probeAddressOf([own]) : undefined;
  return [
    ...(probeAddress === undefined ? [] : [`-A TRIARCH-POSTROUTING -s ${probeAddress}/32 -j RETURN`]),
    `-A TRIARCH-POSTROUTING -d ${family === "IPv4" ? "224.0.0.0/4" : "ff00::/8"} -j RETURN`,
    `-A TRIARCH-POSTROUTING -s ${own} ! -d ${cluster} -j MASQUERADE --random-fully`,
  ];
}

function ofFamily(family: IpFamily, addresses: readonly string[]): string[] {
  return addresses.filter((address) => familyOf(address) === family);
}
