// The rules of hostPorts. Pure. They use no chain of a Service, so they work before the API has responded, and they stay
// in force after a roll-back to a release that leaves hostPorts to the portmap plugin.
import { canonicalAddress, isPort } from "@triarch/apimachinery";
import type { HostPortPod } from "@triarch/cni";
import type { IpFamily, Jump, Section } from "@triarch/iptables";
import { containsAddress, familyOf, hostCidr } from "@triarch/packet-rules";
import { isPlainIp } from "../flags.ts";
import { portmapChain } from "../migrations.ts";

export interface HostPortConfig {
  readonly family: IpFamily;
  readonly clusterCidr: string;
  readonly dnsIps: readonly string[];
  /** The addresses of this family on which ports may open; undefined: all. */
  readonly openCidrs: readonly string[] | undefined;
}

export interface HostPort {
  /** Undefined: every address on which ports may open. */
  readonly hostIp: string | undefined;
  readonly hostPort: number;
  readonly protocol: string;
  readonly podIp: string;
  readonly containerPort: number;
}

export interface SkippedPort {
  readonly reason: "InvalidObject" | "TooManyRules" | "ReservedAddress";
  readonly message: string;
}

/** In the nat table it selects the host's addresses, and in the filter table it accepts the connections. */
const entryChain = "TRIARCH-HOSTPORTS";
const podsChain = "TRIARCH-HOSTPORT-PODS";
const markChain = "TRIARCH-HOSTPORT-MARK";
const masqueradeChain = "TRIARCH-HOSTPORT-MASQ";
/** The bit that portmap uses for the same purpose. */
const mark = "0x2000/0x2000";
const portsPerPodMax = 10_000;
const loopback = "127.0.0.0/8";

/** They come last, so that Services, NetworkPolicy and the rules of the host's firewall take precedence. */
export const hostPortJumps: readonly Jump[] = [
  { table: "nat", chain: "PREROUTING", rule: `-m addrtype --dst-type LOCAL -j ${entryChain}`, isLast: true },
  { table: "nat", chain: "OUTPUT", rule: `-m addrtype --dst-type LOCAL -j ${entryChain}`, isLast: true },
  { table: "nat", chain: "POSTROUTING", rule: `-j ${masqueradeChain}`, isLast: true },
  { table: "filter", chain: "FORWARD", rule: `-j ${entryChain}`, isLast: true },
];

export function isHostPortChain(chain: string): boolean {
  return [entryChain, podsChain, markChain, masqueradeChain].includes(chain);
}

/** Declares the targets of `hostPortJumps`. They are empty on a node without hostPorts. */
export function sharedRules({ family, clusterCidr, dnsIps, openCidrs }: HostPortConfig, hasPorts: boolean): Section {
  const ownSources = family === "IPv4" ? [loopback] : [];
  // A pod with hostPort 53 must not get the node's DNS queries. IPv6 cannot route from its loopback address.
  const excluded = [...dnsIps, "::1"].filter((ip) => familyOf(ip) === family);
  const destinations = openCidrs === undefined ? [""] : [...ownSources, ...openCidrs].map((cidr) => ` -d ${cidr}`);
  const rules = [
    ...excluded.map((ip) => `-A ${entryChain} -d ${hostCidr(ip)} -j RETURN`),
    // After a roll-back nothing updates our rules, and those that portmap writes for a newer pod must win.
    `-A ${entryChain} -j ${portmapChain}`,
    ...destinations.map((destination) => `-A ${entryChain}${destination} -j ${podsChain}`),
    // Without masquerading, the reply to such a client would not pass this host's NAT.
    ...[clusterCidr, ...ownSources].map((cidr) => `-A ${markChain} -s ${cidr} -j MARK --set-xmark ${mark}`),
    `-A ${masqueradeChain} -m mark --mark ${mark} -j MASQUERADE`,
  ];
  return {
    nat: { chains: [entryChain, podsChain, markChain, masqueradeChain], rules: hasPorts ? rules : [] },
    filter: { chains: [entryChain], rules: [] },
  };
}

/** The pod's ports in one IP family. The API does not validate `hostIP`, so it can be any string. */
export function screenPorts(
  pod: HostPortPod,
  { family, openCidrs }: HostPortConfig,
): { readonly ports: readonly HostPort[]; readonly skipped: readonly SkippedPort[] } {
  const podIp = pod.ips.find((ip) => isPlainIp(ip) && familyOf(ip) === family);
  if (podIp === undefined) return { ports: [], skipped: [] };
  const ports: HostPort[] = [];
  const skipped: SkippedPort[] = [];
  if (pod.ports.length > portsPerPodMax) {
    const message = `Only the first ${portsPerPodMax} hostPorts of the pod are open; use hostNetwork for more`;
    skipped.push({ reason: "TooManyRules", message });
  }
  for (const { hostIp: given, hostPort, containerPort, protocol } of pod.ports.slice(0, portsPerPodMax)) {
    const skip = (reason: SkippedPort["reason"], cause: string): void =>
      void skipped.push({ reason, message: `The hostPort ${hostPort} is closed, because ${cause}` });
    const address = given !== undefined && isPlainIp(given) ? canonicalAddress(given) : undefined;
    const hostIp = address === "0.0.0.0" || address === "::" ? undefined : address;
    if (!isPort(hostPort) || !isPort(containerPort) || !["tcp", "udp", "sctp"].includes(protocol)) {
      skip("InvalidObject", "its ports or its protocol are invalid; correct the pod");
    } else if (given !== undefined && address === undefined) {
      skip("InvalidObject", `its hostIP ${JSON.stringify(given.slice(0, 100))} is not an IP address; correct the pod`);
    } else if (address !== undefined && familyOf(address) !== family) {
      if (pod.ips.length === 1) skip("InvalidObject", `the pod has no ${familyOf(address)} address; change its hostIP`);
    } else if (hostIp !== undefined && !mayOpenOn(hostIp, openCidrs)) {
      skip("ReservedAddress", `its hostIP ${hostIp} is outside this host's nodeport-addresses; change one of them`);
    } else {
      ports.push({ hostIp, hostPort, protocol, podIp, containerPort });
    }
  }
  return { ports, skipped };
}

export function mayOpenOn(ip: string, openCidrs: HostPortConfig["openCidrs"]): boolean {
  return openCidrs === undefined || [loopback, ...openCidrs].some((cidr) => containsAddress(cidr, ip));
}

export function podRules({ namespace, name }: HostPortPod, ports: readonly HostPort[]): Section {
  const owner = `${namespace}/${name}`.replaceAll(/[^\w./-]/g, "_").slice(0, 200);
  const nat = ports.flatMap(({ hostIp, hostPort, protocol, podIp, containerPort }) => {
    const destination = hostIp === undefined ? "" : ` -d ${hostCidr(hostIp)}`;
    const match = `-A ${podsChain}${destination} -p ${protocol} -m comment --comment "${owner}" -m ${protocol} --dport ${hostPort}`;
    const target = `${familyOf(podIp) === "IPv6" ? `[${podIp}]` : podIp}:${containerPort}`;
    return [`${match} -j ${markChain}`, `${match} -j DNAT --to-destination ${target}`];
  });
  const filter = ports.map((port) => `-A ${entryChain} ${connectionMatch(port)} -j ACCEPT`);
  return { nat: { chains: [], rules: nat }, filter: { chains: [], rules: filter } };
}

/** Matches both directions of the connections through a hostPort, after their translation. */
export function connectionMatch({ hostPort, protocol, podIp, containerPort }: HostPort): string {
  return `-p ${protocol} -m conntrack --ctstate DNAT --ctreplsrc ${podIp} --ctorigdstport ${hostPort} --ctreplsrcport ${containerPort}`;
}
