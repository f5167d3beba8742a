// The names under which triarch writes on a host, outside its data directory. `host-inventory.ts` says what each is.

export const hostNames = {
  podBridge: "cni0",
  tunnel: "triarch-vx",
  wireGuard: "triarch-wg",
  wireGuardTables: { hosts: 980, probes: 981 },
  /** Before those of VPNs such as Tailscale, whose addresses the hosts may have. */
  wireGuardRulePriorities: { bypass: 980, tunnel: 981, end: 982 },
  /** The metric of an advertised address that no interface has. */
  advertisedAddressMetric: 99,
  siteRuleComment: "triarch-site",
  /** The protocol of our routes and the metric of our addresses. */
  routeProtocol: 98,
  kubeletRoot: "/var/lib/kubelet",
  cniList: "00-triarch.conflist",
  logindDropIn: "/run/systemd/logind.conf.d/zz-triarch.conf",
  scopeDropIns: ["docker", "cri-containerd", "crio"].map(
    (prefix) => `/run/systemd/system/${prefix}-.scope.d/triarch.conf`,
  ),
  dockerConfig: "/etc/docker/daemon.json",
  unitScripts: "/run/triarch-units",
  units: "/etc/systemd/system",
  unitCache: "/var/cache/triarch",
} as const;
