// What k3s and kubeadm set, read or enforce, and what becomes of it. The check translates by this table, the restore
// enforces its restrictions, and the table in docs/reference/moves.md is generated from it.
// Sources: k3s's pkg/daemons/control and pkg/daemons/agent; kubeadm's phases/controlplane and componentconfigs.
import type { SettingName } from "@triarch/plans";
import { type Outcome, set } from "./outcomes.ts";

export type Distribution = "k3s" | "kubeadm";

/** What the user has configured, as far as a default depends on it. */
export interface Configured {
  readonly apiServerFlags: ReadonlyMap<string, string>;
  readonly hasAgent: boolean;
}

export interface OldBehaviour {
  readonly subject: string;
  /** What each does without being told to, and what the moved cluster does, for the reference. */
  readonly texts: readonly [k3s: string, kubeadm: string, afterwards: string];
  /** The settings that keep a default. What the user has configured follows them, and wins. */
  readonly defaults?: { readonly [Name in Distribution]?: (configured: Configured) => readonly Outcome[] };
  /** The settings that deny something. Each is also the name of the API server's flag, if it has one. */
  readonly restrictions?: readonly SettingName[];
  /** The API server's flags that can deny something and have no setting, with the values that deny nothing more. */
  readonly unenforceable?: Readonly<Record<string, RegExp | undefined>>;
}

export const defaultRanges = {
  k3s: { pods: "10.42.0.0/16", services: "10.43.0.0/16" },
  kubeadm: { services: "10.96.0.0/12" },
} as const;

const oldBehaviours: readonly OldBehaviour[] = [
  {
    subject: "Requests without credentials",
    texts: ["rejected, unless it has an `authentication-config`", "left to RBAC", "the same, by `anonymous-auth`"],
    defaults: {
      k3s: ({ apiServerFlags }) =>
        apiServerFlags.has("authentication-config") ? [] : [set("anonymous-auth", "anonymous-auth", "false")],
    },
    restrictions: ["anonymous-auth", "authentication-config"],
  },
  {
    subject: "Authorization",
    texts: ["Node and RBAC", "Node and RBAC", "the same, and a webhook is consulted after them"],
    restrictions: ["authorization-config"],
    // A webhook before RBAC can deny what a role allows, and without RBAC the roles grant nothing.
    unenforceable: { "authorization-mode": /^(Node,)?RBAC(,Node)?(,(Webhook|ABAC|AlwaysAllow))*$|^AlwaysAllow$/ },
  },
  {
    subject: "Admission",
    texts: ["the default plugins and NodeRestriction", "the same", "the same"],
    restrictions: ["enable-admission-plugins", "admission-control-config-file"],
    unenforceable: { "allow-privileged": /^(true)?$/ },
  },
  {
    subject: "API groups",
    texts: ["Kubernetes' defaults", "the same", "the same, and none can be turned off"],
    unenforceable: { "runtime-config": /^(?!.*=false)/ },
  },
  {
    subject: "Service account tokens",
    texts: [
      "the issuer names the cluster's domain; the audiences are the issuer and `k3s`",
      "the same, without `k3s`",
      "the issuer stays. A token only for `k3s` is rejected",
    ],
    unenforceable: { "service-account-max-token-expiration": undefined },
  },
  {
    subject: "Bootstrap tokens",
    texts: ["accepted", "accepted", "the old ones are removed"],
  },
  {
    subject: "The API's port",
    texts: ["TLS 1.2 or later, on all addresses", "the same", "the same"],
    restrictions: ["bind-address"],
    unenforceable: { "tls-min-version": /^VersionTLS1[012]$/, "tls-cipher-suites": undefined },
  },
  {
    subject: "The kubelet's API",
    texts: ["needs credentials and RBAC; no read-only port", "the same", "the same, always"],
  },
  {
    subject: "Unsafe sysctls",
    texts: [
      "IP forwarding is allowed with ServiceLB",
      "none",
      "none without `kubelet-arg: [allowed-unsafe-sysctls=NAME]`",
    ],
  },
  {
    subject: "Health and metrics of components",
    texts: [
      "on loopback",
      "on loopback, except kube-proxy's health",
      "[also on the host's address](security.md#ports): metrics with RBAC, and kube-proxy's health without",
    ],
  },
  {
    subject: "Pod network and NetworkPolicies",
    texts: ["VXLAN; enforced", "left to the provider", "enforced. Encryption and a third-party provider stay"],
    restrictions: ["pod-routing"],
  },
  {
    subject: "Address ranges",
    texts: [
      `pods ${defaultRanges.k3s.pods}, Services ${defaultRanges.k3s.services}`,
      `Services ${defaultRanges.kubeadm.services}`,
      "the same, by `cluster-cidr` and `service-cidr`",
    ],
    defaults: {
      k3s: () => [
        set("cluster-cidr", "cluster-cidr", defaultRanges.k3s.pods),
        set("service-cidr", "service-cidr", defaultRanges.k3s.services),
      ],
      kubeadm: () => [set("networking.serviceSubnet", "service-cidr", defaultRanges.kubeadm.services)],
    },
  },
  {
    subject: "Node ports",
    texts: ["30000 to 32767, on all addresses", "the same", "the same"],
    restrictions: ["nodeport-addresses", "service-node-port-range"],
  },
  {
    subject: "LoadBalancer Services",
    texts: ["get the nodes' addresses", "get no address", "the same, by `load-balancer-pool`"],
    defaults: { k3s: () => [set("servicelb", "load-balancer-pool", "nodes")] },
  },
  {
    subject: "Pods on servers",
    texts: ["run", "run if they tolerate the taint", "the same, by `worker`; the Nodes keep their taints"],
    defaults: {
      k3s: ({ hasAgent }) => (hasAgent ? [set("disable-agent", "worker", "true")] : []),
      kubeadm: () => [set("nodeRegistration", "worker", "true")],
    },
  },
  {
    subject: "Configuration that is read without a flag",
    texts: [
      "`config.yaml`, its drop-ins and `registries.yaml`",
      "three ConfigMaps, and the API server's manifest",
      "[translated](#configuration)",
    ],
  },
  {
    subject: "Other files that are read without a flag",
    texts: [
      "`server/manifests`, `agent/images`, the kubelet's drop-ins, containerd's template and credential providers",
      "static pods, and each node's kubelet file",
      "not read; name them in `manifests-dir`, `kubelet-arg` or `image-credential-provider-config`",
    ],
  },
];

export function defaultOutcomes(distribution: Distribution, configured: Configured): Outcome[] {
  return oldBehaviours.flatMap(({ defaults }) => defaults?.[distribution]?.(configured) ?? []);
}

export const restrictingSettings: readonly SettingName[] = oldBehaviours.flatMap(
  ({ restrictions = [] }) => restrictions,
);

const unenforceableFlags = new Map(oldBehaviours.flatMap(({ unenforceable = {} }) => Object.entries(unenforceable)));

/** Whether a flag of the API server can deny something. */
export function isRestrictingFlag(flag: string): boolean {
  return unenforceableFlags.has(flag) || restrictingSettings.some((name) => name === flag);
}

/** Whether the API server denies something with this flag that triarch would allow. */
export function isUnenforceable(flag: string, value: string): boolean {
  return unenforceableFlags.has(flag) && unenforceableFlags.get(flag)?.test(value) !== true;
}

export function oldBehavioursReference(): string {
  const quoted = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(", ");
  const rows = oldBehaviours.map(({ subject, texts, restrictions = [], unenforceable = {} }) =>
    [subject, ...texts, quoted(restrictions), quoted(Object.keys(unenforceable))].join(" | "),
  );
  const heading =
    "Subject | k3s | kubeadm | After the move | Restrictions that are kept | Flags that cannot be enforced";
  return [heading, Array.from({ length: 6 }, () => "---").join(" | "), ...rows].map((row) => `| ${row} |`).join("\n");
}
