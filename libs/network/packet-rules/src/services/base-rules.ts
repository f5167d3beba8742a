import type { RulesConfig, RulesPlan } from "./plan-rules.ts";
import { hostCidr, rule } from "./rule.ts";

/** The rules that exist without any Service. */
export function planBaseRules(config: RulesConfig): Pick<RulesPlan, "nat" | "filter"> {
  const { family, masqueradeBit, localhostNodePorts, accounting, forwardsMasqueraded = true } = config;
  const mark = `0x${(2 ** masqueradeBit).toString(16)}`;
  const nat = [
    `-A KUBE-MARK-MASQ -j MARK --set-xmark ${mark}/${mark}`,
    `-A KUBE-POSTROUTING -m mark ! --mark ${mark}/${mark} -j RETURN`,
    `-A KUBE-POSTROUTING -j MARK --set-xmark ${mark}/0x0`,
    '-A KUBE-POSTROUTING -m comment --comment "kubernetes service traffic requiring SNAT" -j MASQUERADE --random-fully',
    ...nodePortJumps(config),
  ];
  const masqueraded = `-A KUBE-FORWARD -m comment --comment "kubernetes forwarding rules" -m mark --mark ${mark}/${mark} -j ACCEPT`;
  const firewall =
    family === "IPv4" && localhostNodePorts
      ? [
          '-A KUBE-FIREWALL ! -s 127.0.0.0/8 -d 127.0.0.0/8 -m comment --comment "block incoming localnet connections" -m conntrack ! --ctstate RELATED,ESTABLISHED,DNAT -j DROP',
        ]
      : [];
  const invalid = accounting
    ? "-A KUBE-FORWARD -m conntrack --ctstate INVALID -m nfacct --nfacct-name  ct_state_invalid_dropped_pkts -j DROP"
    : "-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP";
  const filter = [
    ...firewall,
    invalid,
    ...(forwardsMasqueraded ? [masqueraded] : []),
    '-A KUBE-FORWARD -m comment --comment "kubernetes forwarding conntrack rule" -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
  ];
  const filterChains = [
    "KUBE-EXTERNAL-SERVICES",
    "KUBE-FIREWALL",
    "KUBE-FORWARD",
    "KUBE-NODEPORTS",
    "KUBE-PROXY-FIREWALL",
    "KUBE-SERVICES",
  ];
  return {
    nat: { chains: ["KUBE-MARK-MASQ", "KUBE-NODEPORTS", "KUBE-POSTROUTING", "KUBE-SERVICES"], rules: nat },
    filter: { chains: filterChains, rules: filter },
  };
}

function nodePortJumps(config: RulesConfig): readonly string[] {
  const { family, nodePortAddresses, nodePortCidrs, localhostNodePorts } = config;
  const comment = "kubernetes service nodeports; NOTE: this must be the last rule in this chain";
  const jump = { chain: "KUBE-SERVICES", comment, target: "KUBE-NODEPORTS" };
  if (nodePortAddresses.length > 0) return nodePortAddresses.map((ip) => rule({ ...jump, destination: hostCidr(ip) }));
  const matches = ["-m addrtype --dst-type LOCAL"];
  if (nodePortCidrs?.every((cidr) => !cidr.endsWith("/0")) === true)
    return nodePortCidrs.map((destination) => rule({ ...jump, destination, matches }));
  const loopback = family === "IPv6" ? "! ::1/128" : localhostNodePorts ? undefined : "! 127.0.0.0/8";
  return [rule({ ...jump, destination: loopback, matches })];
}
