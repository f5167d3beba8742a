// Every flag of k3s, and what becomes of it. The tables in docs/guides/coming-from-k3s.md are generated from it.
import { flagsByName, type SettingName } from "@triarch/plans";
import { componentOutcomes, metricsAdvice, type Program, valuesOf } from "./component-flags.ts";
import { isOff, type K3sFlags } from "./k3s-config.ts";
import { defaultOutcomes, defaultRanges } from "./old-behaviour.ts";
import { itemsOf, noEquivalent, note, type Outcome, set, shownKey } from "./outcomes.ts";
import { dnsAddressOutcomes, issuerOutcomes } from "./ranges.ts";

type Translate = (key: string, values: readonly string[], flags: K3sFlags) => readonly Outcome[];

export interface K3sFlag {
  /** A name that ends in `*` is a prefix. */
  readonly names: readonly string[];
  readonly section: "same" | "other" | "none";
  /** What to use instead, for the reference. */
  readonly advice: string;
  readonly translate: Translate;
}

const row = (names: string, advice: string, translate: Translate, section: K3sFlag["section"] = "other"): K3sFlag => ({
  names: names.split(/\s+/),
  section,
  advice,
  translate,
});
const to =
  (name: SettingName): Translate =>
  (key, values) =>
    (name.endsWith("-cidr") ? [itemsOf(values).join()] : values)
      .flatMap((value) => valuesOf(name, value))
      .map((value) => set(key, name, value));
const same = (name: SettingName): K3sFlag => row(name, "", to(name), "same");
const renamed = (names: string, name: SettingName): K3sFlag => row(names, `\`${name}\``, to(name));
const passed = (name: string, program: Program, advice: string): K3sFlag =>
  row(
    name,
    advice,
    (key, values) => componentOutcomes(key, program, values),
    name === "kubelet-arg" ? "same" : "other",
  );
/** A switch that is off requests nothing. */
const noted = (names: string, advice: string): K3sFlag =>
  row(names, advice, (key, values) => (isOff(values) ? [] : [note(key, advice)]));
const lacking = (names: string, advice: string): K3sFlag =>
  row(names, advice, (key, values) => (isOff(values) ? [] : [noEquivalent(key, advice)]), "none");

const flannelBackend: Translate = (key, values) => {
  const backend = values.at(-1) ?? "";
  if (backend === "none") return thirdPartyOutcomes(key);
  if (backend === "vxlan" || backend === "") return [set(key, "pod-routing", backend)];
  if (backend === "host-gw") return [set(key, "pod-routing", "direct")];
  if (backend.startsWith("wireguard")) return [set(key, "pod-routing", "wireguard")];
  return [noEquivalent(key, "`pod-routing: wireguard` encrypts the pod network")];
};

export function thirdPartyOutcomes(key: string): Outcome[] {
  return [set(key, "pod-routing", "none"), set(key, "kubelet-arg", "cni-conf-dir=/etc/cni/net.d")];
}

const disable: Translate = (key, values) =>
  itemsOf(values).flatMap((component) => {
    if (component === "servicelb") return set(key, "load-balancer-pool", "none");
    if (component !== "coredns") return [];
    return note(`${key}: coredns`, "the nodes serve DNS unless a Service of yours has the DNS address");
  });

const runtimeEndpoint: Translate = (key, values, flags) =>
  isOff(flags.get("docker"))
    ? to("container-runtime-endpoint")(key, values, flags)
    : [noEquivalent(key, "with Docker, the kubelet uses the usual socket")];

/** A later row overrides an earlier one that gives the same setting. */
export const k3sFlagTable: readonly K3sFlag[] = [
  renamed("node-ip", "advertise-address"),
  ...(
    [
      "advertise-address",
      "bind-address",
      "cluster-cidr",
      "cluster-domain",
      "default-local-storage-path",
      "image-credential-provider-bin-dir",
      "image-credential-provider-config",
      "node-label",
      "node-taint",
      "private-registry",
      "resolv-conf",
      "service-cidr",
      "service-node-port-range",
      "tls-san",
    ] as const
  ).map(same),
  row("container-runtime-endpoint", "", runtimeEndpoint, "same"),
  passed("kubelet-arg", "kubelet", ""),
  renamed("node-name", "name"),
  row("https-listen-port", "`port`; the supervisor also uses the next one", to("port")),
  row("disable-agent", "omit `worker`", () => []),
  row("debug", "`log-level: debug`", (key, values) => (isOff(values) ? [] : [set(key, "log-level", "debug")])),
  row(
    "disable",
    "for `servicelb`, `load-balancer-pool: none`. Traefik is off without `ingress`, and your own CoreDNS, metrics-server or local-path-provisioner takes precedence",
    disable,
  ),
  row(
    "flannel-backend",
    "`pod-routing`: `vxlan`, `direct` for `host-gw`, `wireguard` for `wireguard-native`, or `none`",
    flannelBackend,
  ),
  row("cluster-dns", "always the tenth address of `service-cidr`", (key, values, flags) =>
    dnsAddressOutcomes(key, itemsOf(values), itemsOf(flags.get("service-cidr") ?? [defaultRanges.k3s.services])),
  ),
  passed("kube-scheduler-arg", "scheduler", "`scheduler-arg`"),
  passed("kube-controller-manager-arg", "controller-manager", "`controller-manager-arg`"),
  passed(
    "kube-apiserver-arg",
    "apiserver",
    "a setting of that flag's name, such as `oidc-issuer-url` or `audit-policy-file`",
  ),
  passed("kube-proxy-arg", "proxy", "only `nodeport-addresses`, as a setting"),
  passed("etcd-arg", "etcd", "only `quota-backend-bytes`, as a setting"),
  noted(
    "disable-cloud-controller",
    "the default; with a cloud controller manager of your own, `cloud-provider: external`",
  ),
  noted("cluster-init", "the same for a new cluster; a restored server needs none"),
  noted("server", "`join`, on each further host"),
  noted(
    "token token-file agent-token agent-token-file",
    "`token` or `token-file` on each further host, with a token from `triarch token create`",
  ),
  noted("data-dir", "the same, with a new folder"),
  noted("docker", "the default on a machine that has Docker"),
  noted("flannel-iface", "`advertise-address`, with that interface's address"),
  noted("pause-image", "on Docker `kubelet-arg: [pause-image=NAME]`; otherwise the runtime's own configuration"),
  noted(
    "snapshotter default-runtime image-service-endpoint nonroot-devices selinux",
    "the runtime's own configuration",
  ),
  noted("system-default-registry", "a mirror for `docker.io` in `private-registry`"),
  noted("secrets-encryption secrets-encryption-provider", "always on"),
  noted("etcd-snapshot-* etcd-s3* etcd-disable-snapshots", "`triarch snapshot schedule`"),
  noted("etcd-expose-metrics supervisor-metrics", metricsAdvice),
  noted("cluster-reset cluster-reset-restore-path", "`triarch recover`, `triarch snapshot restore`"),
  noted("write-kubeconfig write-kubeconfig-mode write-kubeconfig-group", "redirect the output of `triarch kubeconfig`"),
  noted("v vmodule log alsologtostderr", "`log-level`; the logs are in the data directory"),
  row(
    `config disable-helm-controller egress-selector-mode enable-pprof flannel-ipv6-masq helm-job-image lb-server-port
      prefer-bundled-bin protect-kernel-defaults servicelb-namespace tls-san-security kube-cloud-controller-manager-arg`,
    "not needed",
    () => [],
  ),
  lacking("datastore-*", "the store is always triarch's own"),
  noted(
    "node-external-ip flannel-external-ip",
    "with `pod-routing: wireguard`, give the external address as `advertise-address`, and the other as `private-address`",
  ),
  lacking("node-external-dns node-internal-dns advertise-port", "hosts reach each other by address, at the same ports"),
  lacking("vpn-auth vpn-auth-file", "set up the VPN yourself, and give its address as `advertise-address`"),
  lacking("flannel-conf flannel-cni-conf", "the built-in network has only `pod-routing` and the ports of its tunnels"),
  lacking("embedded-registry", "nodes do not share images; use a mirror in `private-registry`"),
  lacking("disable-default-registry-endpoint", "the registry itself is always tried after its mirrors"),
  lacking("disable-kube-proxy", "each node always runs triarch's kube-proxy"),
  row(
    "disable-network-policy",
    "the built-in network always enforces NetworkPolicies; `pod-routing: none` leaves them to the provider",
    (key, values, flags) =>
      isOff(values) || flags.get("flannel-backend")?.at(-1) === "none"
        ? []
        : [noEquivalent(key, "the built-in network always enforces NetworkPolicies")],
    "none",
  ),
  lacking(
    "disable-apiserver disable-controller-manager disable-scheduler disable-etcd",
    "each server runs all components",
  ),
  lacking("with-node-id", "give each host its own `name`"),
  lacking("rootless", "hosts run as root"),
];

/** With k3s's defaults, where they differ from triarch's. Its Traefik keeps running as a Helm release, so `ingress` stays off. */
export function k3sOutcomes(flags: K3sFlags): Outcome[] {
  const keysOf = ({ names }: K3sFlag): readonly string[] =>
    [...flags.keys()].filter((key) =>
      names.some((name) => (name.endsWith("*") ? key.startsWith(name.slice(0, -1)) : key === name)),
    );
  const known = new Set(k3sFlagTable.flatMap(keysOf));
  return [
    ...defaultOutcomes("k3s", {
      apiServerFlags: flagsByName(flags.get("kube-apiserver-arg") ?? []),
      hasAgent: isOff(flags.get("disable-agent")),
    }),
    ...issuerOutcomes("cluster-domain", flags.get("cluster-domain")?.at(-1)),
    ...k3sFlagTable.flatMap((flag) =>
      keysOf(flag).flatMap((key) => flag.translate(shownKey(key), flags.get(key) ?? [], flags)),
    ),
    ...[...flags.keys()]
      .filter((key) => !known.has(key))
      .map((key) => noEquivalent(shownKey(key), "this is not a known flag of k3s; check its spelling")),
  ];
}
