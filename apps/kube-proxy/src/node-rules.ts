// The rules that Kubernetes leaves to a network provider: forwarding, masquerading of pod egress, and host ports we use.
import { guardPort } from "@triarch/apimachinery";
import type { IpFamily, Jump, Section } from "@triarch/iptables";
import { familyOf } from "@triarch/service-rules";
import type { ProxyFlags } from "./flags.ts";
import { jumps } from "./jumps.ts";
import { probeAddressOf, probesPaths } from "./pod-routing.ts";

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
  ];
}

/**
 * Declares the targets of `allJumps`.
 * @param podCidrs this node's own
 * @param podFacingPorts the TCP ports of this host that its pods may use whatever the host's firewall says
 * @param tunnelSources the IPv4 addresses of the other hosts
 */
export function nodeRules(
  flags: ProxyFlags,
  family: IpFamily,
  podCidrs: readonly string[],
  podFacingPorts: readonly number[] = [],
  tunnelSources: readonly string[] = [],
): Section {
  const [cluster, own] = [flags.clusterCidr, podCidrs].map((cidrs) => cidrs.find((cidr) => familyOf(cidr) === family));
  const nat: string[] = [];
  const filter: string[] = [];
  if (!flags.host) filter.push(`-A TRIARCH-INPUT -p tcp -m tcp --dport ${flags.healthzPort} -j ACCEPT`);
  if (!flags.host && flags.reservedPorts.includes(guardPort))
    filter.push(`-A TRIARCH-INPUT -p tcp -m tcp --dport ${guardPort} -j ACCEPT`);
  if (flags.nodeRoutes && flags.podRouting !== "direct" && family === "IPv4") {
    // A pod that could send VXLAN packets could forge any source address, and so bypass NetworkPolicy.
    const vxlan = `-p udp -m udp --dport ${flags.vxlanPort}`;
    filter.push(
      `-A TRIARCH-INPUT -s ${cluster} ${vxlan} -j DROP`,
      `-A TRIARCH-FORWARD -s ${cluster} ! -d ${cluster} ${vxlan} -j DROP`,
      // The tunnel listens on every address, and a packet that enters it reaches every pod.
      `-A TRIARCH-INPUT ${vxlan} -j TRIARCH-TUNNEL`,
      ...tunnelSources.map((ip) => `-A TRIARCH-TUNNEL -s ${ip}/32 -j RETURN`),
      "-A TRIARCH-TUNNEL -j DROP",
    );
  }
  if (flags.nodeRoutes && !flags.host) {
    // Docker sets the policy of FORWARD to DROP.
    filter.push(`-A TRIARCH-FORWARD -s ${cluster} -j ACCEPT`, `-A TRIARCH-FORWARD -d ${cluster} -j ACCEPT`);
    if (own !== undefined) {
      // A pod reaches its own host with its pod address, and other hosts with its node's.
      filter.push(
        ...podFacingPorts.map((port) => `-A TRIARCH-INPUT -s ${own} -p tcp -m tcp --dport ${port} -j ACCEPT`),
      );
      const probeAddress = probesPaths(flags) ? probeAddressOf([own]) : undefined;
      if (probeAddress !== undefined) nat.push(`-A TRIARCH-POSTROUTING -s ${probeAddress}/32 -j RETURN`);
      nat.push(
        `-A TRIARCH-POSTROUTING -d ${family === "IPv4" ? "224.0.0.0/4" : "ff00::/8"} -j RETURN`,
        `-A TRIARCH-POSTROUTING -s ${own} ! -d ${cluster} -j MASQUERADE --random-fully`,
      );
    }
  }
  return {
    nat: { chains: ["TRIARCH-DNS", "TRIARCH-POSTROUTING"], rules: nat },
    filter: {
      chains: ["TRIARCH-POLICY", "TRIARCH-FORWARD", "TRIARCH-INPUT", "TRIARCH-TUNNEL", "TRIARCH-LOST"],
      rules: filter,
    },
  };
}
