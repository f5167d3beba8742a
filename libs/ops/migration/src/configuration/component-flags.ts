// The flags of Kubernetes' components, which k3s and kubeadm both pass on. The edge has triarch's own programs validate
// those that become `kubelet-arg`, `scheduler-arg` and `controller-manager-arg`.
import { flagsByName, isListSetting, type SettingName, settingNames, settingTable } from "@triarch/plans";
import { isUnenforceable } from "./old-behaviour.ts";
import { itemsOf, noEquivalent, note, type Outcome, set, shownKey, unenforceable } from "./outcomes.ts";

export type Program = "apiserver" | "controller-manager" | "scheduler" | "kubelet" | "proxy" | "etcd";

/** The flags that are settings here. Those of the API server that have the setting's name need no entry. */
const renamed: Readonly<Record<Program, Readonly<Record<string, SettingName>>>> = {
  apiserver: { "service-cluster-ip-range": "service-cidr", "secure-port": "port" },
  "controller-manager": {
    "cluster-cidr": "cluster-cidr",
    "service-cluster-ip-range": "service-cidr",
    "node-cidr-mask-size": "node-cidr-mask-size",
    "node-cidr-mask-size-ipv4": "node-cidr-mask-size",
  },
  scheduler: {},
  kubelet: {
    "cloud-provider": "cloud-provider",
    "hostname-override": "name",
    "image-credential-provider-bin-dir": "image-credential-provider-bin-dir",
    "image-credential-provider-config": "image-credential-provider-config",
    "node-ip": "advertise-address",
    "node-labels": "node-label",
    port: "kubelet-port",
    "provider-id": "provider-id",
    "register-with-taints": "node-taint",
    "resolv-conf": "resolv-conf",
  },
  proxy: { "nodeport-addresses": "nodeport-addresses" },
  etcd: { "quota-backend-bytes": "quota-backend-bytes" },
};

export const metricsAdvice = "metrics are always served, with authentication";
export const gatesAdvice = "feature gates have Kubernetes' defaults, and cannot be changed";
export const proxyModeAdvice = "Services always use iptables rules";
const staticPodsAdvice =
  "the old folder has the old control plane; put any other manifest into a new one, and name it in `kubelet-arg: [pod-manifest-path=FOLDER]`";

/** By `PROGRAM FLAG=VALUE`: the flags whose purpose is served without a setting. */
const notes: readonly (readonly [RegExp, string])[] = [
  [/^apiserver encryption-provider-config/, "give the file to `triarch snapshot restore --encryption-provider-config`"],
  [/^apiserver audit-log-/, "the audit log is in logs/ of the data directory"],
  [/^apiserver authorization-mode=((Node|RBAC|Webhook),?)+$/, "the Node authorizer and RBAC are always on"],
  [
    /^apiserver (tls-min-version=VersionTLS12|allow-privileged=true|service-account-lookup=true)$/,
    "triarch always behaves so",
  ],
  [
    /^apiserver (service-account-signing-key-file=|service-account-key-file=(\/etc\/kubernetes\/pki\/sa\.|.*\/server\/tls\/))/,
    "`triarch snapshot restore --pki-dir` imports the key",
  ],
  [
    /^(controller-manager|scheduler) bind-address=|^proxy metrics-bind-address=|^etcd listen-metrics-urls=/,
    metricsAdvice,
  ],
  [/^controller-manager allocate-node-cidrs=true$/, "each node always gets a pod range"],
  [/^proxy (proxy-mode=|ipvs-)/, proxyModeAdvice],
  [/^kubelet pod-manifest-path=\/etc\/kubernetes\/manifests\/?$/, staticPodsAdvice],
  [
    /^kubelet (container-runtime-endpoint|cgroup-driver|pod-infra-container-image)=/,
    "the kubelet finds the host's runtime, and follows its configuration",
  ],
  [/^kubelet fail-swap-on=false$/, "the kubelet always starts with swap"],
  [/^\S+ (v|vmodule)=/, "use the setting `log-level`"],
];

/** @param flags `NAME=VALUE`, with or without dashes */
export function componentOutcomes(parentKey: string, program: Program, flags: readonly string[]): Outcome[] {
  return flags.flatMap((flag) => {
    const [written, value] = [...flagsByName([flag])][0] ?? ["", ""];
    // In k3s, `NAME+=VALUE` and `NAME-=VALUE` add to its own value of the flag.
    const name = written.replace(/[+-]$/, "");
    if (name === "") return [];
    const key = `${parentKey}: ${shownKey(name)}`;
    if (program === "apiserver" && isUnenforceable(name, value))
      return unenforceable(key, name, "triarch would allow what this flag denies");
    const [, advice] = notes.find(([pattern]) => pattern.test(`${program} ${name}=${value}`)) ?? [];
    if (advice !== undefined) return note(key, advice);
    if (name === "feature-gates") return noEquivalent(key, gatesAdvice);
    const setting = settingOf(program, name);
    if (setting !== undefined) return valuesOf(setting, value).map((item) => set(key, setting, item));
    if (program === "kubelet" || program === "scheduler" || program === "controller-manager")
      return set(key, `${program}-arg`, flag.replace(/^-+/, ""));
    return noEquivalent(key, "no setting corresponds to this flag");
  });
}

function settingOf(program: Program, flag: string): SettingName | undefined {
  if (Object.hasOwn(renamed[program], flag)) return renamed[program][flag];
  if (program !== "apiserver") return undefined;
  const isOfServer = (name: SettingName): boolean =>
    settingTable[name].scope === "cluster" || name.endsWith("-address");
  return settingNames.find((name) => name === flag && isOfServer(name));
}

/** A host has one address, which is the first of a dual-stack pair. */
export function valuesOf(name: SettingName, value: string): readonly string[] {
  if (settingTable[name].type === "ip") return itemsOf([value]).slice(0, 1);
  if (name === "name") return [value.toLowerCase()];
  return isListSetting(name) && name !== "oidc-required-claim" ? itemsOf([value]) : [value];
}
