// Everything that a server or an agent writes on its host. The repair loops, the uninstallation, their tests and the page
// docs/reference/host-changes.md are each a table over these ids, so a new entry does not compile until it has all four.
import { hostNames as names } from "./host-names.ts";

export type Keeper = "kube-proxy" | "kubelet" | "supervisor";
export type Remover = "kube-proxy" | "down" | "delete-data" | "service";

export interface HostItem {
  readonly kind: "rule" | "route" | "link" | "address" | "sysctl" | "mount" | "cgroup" | "file" | "other";
  /** In Markdown, with the names that identify it. */
  readonly what: string;
  /** The process that restores it within a minute, or what happens instead. */
  readonly repair: Keeper | { readonly instead: string };
  /** `kube-proxy` is its `--cleanup`, which `down` runs. */
  readonly removal: Remover | { readonly instead: string };
}

const code = (name: string): string => `\`${name}\``;

/** In the order of removal: whatever uses an item comes before it. */
export const hostInventory = {
  unit: {
    kind: "file",
    what: `${code(`${names.units}/triarch-ROLE.service`)} and its link in \`multi-user.target.wants\``,
    repair: { instead: "the operator may edit it; `triarch service install` writes it again" },
    removal: "service",
  },
  unitCache: {
    kind: "file",
    what: `compiled code in ${code(names.unitCache)}`,
    repair: { instead: "the next start writes it again" },
    removal: "service",
  },
  commandCache: {
    kind: "file",
    what: "compiled code in `~/.cache/triarch` of each user who runs the command",
    repair: { instead: "the next command writes it again" },
    removal: { instead: "each command writes it, so only `apt-get purge triarch` removes root's" },
  },
  virtualIp: {
    kind: "address",
    what: "the virtual IP, and during a hand-over a rule with the comment `triarch-virtual-ip`",
    repair: "supervisor",
    removal: "down",
  },
  siteAddresses: {
    kind: "address",
    what: `behind NAT, the advertised address on \`lo\`, with \`metric ${names.advertisedAddressMetric}\`. In a site with a server, rules with the comment ${code(names.siteRuleComment)}, which lead to its private address`,
    repair: "supervisor",
    removal: "down",
  },
  containers: {
    kind: "other",
    what: "the pods' containers, with the label `triarch.dev/cluster`",
    repair: { instead: "the pod's `restartPolicy` decides" },
    removal: "down",
  },
  liveRestore: {
    kind: "file",
    what: `with Docker and a unit of \`triarch service install\`, the key \`"live-restore": true\` in ${code(names.dockerConfig)}, unless you have set that key`,
    repair: "kubelet",
    removal: "down",
  },
  cniList: {
    kind: "file",
    what: `${code(names.cniList)} in a CRI runtime's CNI folder, such as \`/etc/cni/net.d\``,
    repair: "kubelet",
    removal: "down",
  },
  containerLogs: {
    kind: "file",
    what: "the logs of running containers in `/var/log/pods`, and their links in `/var/log/containers`",
    repair: "kubelet",
    removal: "down",
  },
  podCgroups: {
    kind: "cgroup",
    what: "`kubepods` or `kubepods.slice`, with each pod's CPU weight and its limits on CPU, memory and processes",
    repair: "kubelet",
    removal: "down",
  },
  volumeBinds: {
    kind: "mount",
    what: `the pods' volumes in ${code(`${names.kubeletRoot}/pods`)}, where backup agents find them`,
    repair: "kubelet",
    removal: "down",
  },
  volumeMounts: {
    kind: "mount",
    what: "the NFS, CSI, memory and `subPath` mounts of a pod",
    repair: { instead: "its running containers hold their own copies; delete the pod to mount them again" },
    removal: "down",
  },
  volumePools: {
    kind: "mount",
    what: "the [pool](storage.md#pools) of each folder of local-path volumes, at `.pool` in it, with its loop device",
    repair: "kubelet",
    removal: "down",
  },
  secretsTmpfs: {
    kind: "mount",
    what: "the tmpfs for Secrets and tokens, at `kubelet/memory` in the data directory",
    repair: "kubelet",
    removal: "down",
  },
  pluginFolders: {
    kind: "file",
    what: `the folders of CSI drivers, DRA drivers and device plugins in ${code(names.kubeletRoot)}, with \`kubelet.sock\`, \`pod-resources/kubelet.sock\` and \`pods-api/pods-api.sock\`. Once a pod uses it, that folder is a shared mount`,
    repair: "kubelet",
    removal: "down",
  },
  shutdownDelay: {
    kind: "file",
    what: `${code(names.logindDropIn)}, which gives pods time at a shutdown`,
    repair: "kubelet",
    removal: "down",
  },
  shutdownOrder: {
    kind: "file",
    what: `with node failover, ${names.scopeDropIns.map(code).join(", ")}`,
    repair: "kubelet",
    removal: "down",
  },
  guardFiles: {
    kind: "file",
    what: `with node failover, the guard's script in ${code(names.unitScripts)} and its state in \`/run/triarch-live-*\``,
    repair: { instead: "each is written again when it is next needed" },
    removal: "down",
  },
  // Before the rules, because route_localnet must never be on without the rule that guards it.
  sysctls: {
    kind: "sysctl",
    what: "on nodes: IP forwarding, `bridge-nf-call-*`, `route_localnet`, `nf_conntrack_tcp_timeout_close_wait` (one hour), and `accept_ra` with IPv6. On other servers: IP forwarding, if load balancers use the virtual IP",
    repair: "kube-proxy",
    removal: "kube-proxy",
  },
  rules: {
    kind: "rule",
    what: "the iptables chains `TRIARCH-*`, the Service chains `KUBE-*` or `TRI-*`, an empty `CNI-HOSTPORT-DNAT`, and the jumps to them. They use the packet marks `0x1000`, `0x2000` and `0x4000`",
    repair: "kube-proxy",
    removal: "kube-proxy",
  },
  addresses: {
    kind: "address",
    what: `the addresses with \`metric ${names.routeProtocol}\`: cluster DNS, the first of the pod range, and those of load balancers`,
    repair: "kube-proxy",
    removal: "kube-proxy",
  },
  routes: {
    kind: "route",
    what: `the routes with \`proto ${names.routeProtocol}\`, to other nodes' pods and to the Service range`,
    repair: "kube-proxy",
    removal: "kube-proxy",
  },
  tunnel: {
    kind: "link",
    what: `the VXLAN device ${code(names.tunnel)}, with its addresses and neighbours`,
    repair: "kube-proxy",
    removal: "kube-proxy",
  },
  wireGuard: {
    kind: "link",
    what: `the WireGuard device ${code(names.wireGuard)}, with its addresses and peers, the routing tables ${Object.values(names.wireGuardTables).join(" and ")}, and the routing rules of priority ${names.wireGuardRulePriorities.bypass} to ${names.wireGuardRulePriorities.end}`,
    repair: "kube-proxy",
    removal: "kube-proxy",
  },
  podBridge: {
    kind: "link",
    what: `the bridge ${code(names.podBridge)}, with its addresses and its ports`,
    repair: "kube-proxy",
    removal: "down",
  },
  hostPortList: {
    kind: "file",
    what: "`/run/triarch-live-*/host-ports.json`, in which the kubelet lists hostPorts for kube-proxy",
    repair: "kubelet",
    removal: "down",
  },
  data: {
    kind: "file",
    what: "the [data directory](hosts.md#the-data-directory)",
    repair: { instead: "see the [recovery runbook](../guides/recovery-runbook.md)" },
    removal: "delete-data",
  },
  images: {
    kind: "other",
    what: "the runtime's images, including `triarch/busybox:local`",
    repair: { instead: "they are pulled or built when a pod needs them" },
    removal: { instead: "they stay, because the runtime's other users may need them" },
  },
  modules: {
    kind: "other",
    what: "loaded kernel modules, such as `br_netfilter`, `vxlan`, `wireguard` and `softdog`",
    repair: { instead: "the next start loads them again" },
    removal: { instead: "they stay until a reboot, because other programs may use them" },
  },
} as const satisfies Readonly<Record<string, HostItem>>;

type Inventory = typeof hostInventory;
type HostItemId = keyof Inventory;

type ItemsWith<Field extends keyof HostItem, Value> = {
  [Id in HostItemId]: Inventory[Id][Field] extends Value ? Id : never;
}[HostItemId];

export type KeptBy<Process extends Keeper> = ItemsWith<"repair", Process>;
export type RemovedBy<Command extends Remover> = ItemsWith<"removal", Command>;

const ids = Object.keys(hostInventory) as readonly HostItemId[];

export function itemsKeptBy<Process extends Keeper>(keeper: Process): KeptBy<Process>[] {
  return ids.filter((id): id is KeptBy<Process> => hostInventory[id].repair === keeper);
}

/** In the order of removal. */
export function itemsRemovedBy<Command extends Remover>(remover: Command): RemovedBy<Command>[] {
  return ids.filter((id): id is RemovedBy<Command> => hostInventory[id].removal === remover);
}
