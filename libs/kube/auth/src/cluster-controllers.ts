// The users of the controllers that run in a server's supervisor, and what each may do.
import { guardNamespace, holderLeasePrefix } from "@triarch/apimachinery";
import type { PolicyRule, RequestAttributes } from "./policy-rule.ts";

export const clusterControllers = {
  cluster: "system:triarch:cluster-controller",
  membership: "system:triarch:membership-controller",
  rotation: "system:triarch:rotation-controller",
  maintenance: "system:triarch:maintenance-controller",
  nodePool: "system:triarch:node-pool-controller",
  drill: "system:triarch:drill-controller",
} as const;

function rule(verbs: string, apiGroup: string, resources: string): PolicyRule {
  return { verbs: verbs.split(" "), apiGroups: [apiGroup], resources: resources.split(" ") };
}

const own = "triarch.dev";
const drain = [
  rule("get list patch", "", "nodes"),
  rule("list", "", "pods"),
  rule("create", "", "pods/eviction"),
  // It requests the move of a volume that no pod uses.
  rule("list update", "", "persistentvolumes"),
];
const definitions = ["clusters", "hosts", "nodepools", "drills"].map((plural) => `${plural}.${own}`);

export const clusterControllerRules: readonly (readonly [string, readonly PolicyRule[]])[] = [
  [
    clusterControllers.cluster,
    [
      { ...rule("create patch", "apiextensions.k8s.io", "customresourcedefinitions"), resourceNames: definitions },
      rule("get create update", own, "clusters clusters/status"),
      rule("list create patch delete", own, "hosts hosts/status"),
    ],
  ],
  [clusterControllers.membership, [rule("get delete", "", "nodes")]],
  // It signs the tokens in Secrets again, in every namespace.
  [
    clusterControllers.rotation,
    [rule("list", own, "hosts"), rule("list", "", "nodes"), rule("list patch", "", "secrets")],
  ],
  [clusterControllers.maintenance, [...drain, rule("patch", own, "hosts/status")]],
  [
    clusterControllers.nodePool,
    [
      ...drain,
      rule("get list update", own, "nodepools nodepools/status"),
      rule("delete", "", "nodes"),
      rule("list", "", "namespaces persistentvolumeclaims"),
      rule("list", "policy", "poddisruptionbudgets"),
      rule("list", "storage.k8s.io", "storageclasses csinodes csidrivers csistoragecapacities"),
    ],
  ],
  [clusterControllers.drill, [rule("get list create", own, "drills"), rule("update", own, "drills/status")]],
];

/** A rule cannot name a namespace or a prefix. These verbs on Secrets in kube-system apply to names with the prefix. */
const systemSecrets = new Map<string, Readonly<Record<string, string>>>([
  [clusterControllers.membership, { create: "", list: "", get: "", update: "triarch-", delete: "triarch-host-" }],
  [clusterControllers.rotation, { delete: "bootstrap-token-" }],
  [clusterControllers.nodePool, { create: "", get: "bootstrap-token-", delete: "bootstrap-token-" }],
]);

export function allowsSystemSecret(user: string, attributes: RequestAttributes): boolean {
  const prefixes = systemSecrets.get(user);
  if (prefixes === undefined || attributes.kind !== "resource") return false;
  const { verb, apiGroup, resource, namespace, name } = attributes;
  const prefix = Object.hasOwn(prefixes, verb) ? prefixes[verb] : undefined;
  const isSystemSecret = apiGroup === "" && resource === "secrets" && namespace === "kube-system";
  return isSystemSecret && prefix !== undefined && name.startsWith(prefix);
}

/** These controllers get evidence that a machine runs no pods: its own report, or its provider's. */
export function allowsHolderRelease(user: string, attributes: RequestAttributes): boolean {
  if (user !== clusterControllers.membership && user !== clusterControllers.nodePool) return false;
  if (attributes.kind !== "resource") return false;
  const { verb, apiGroup, resource, namespace, name } = attributes;
  if (apiGroup !== "coordination.k8s.io" || resource !== "leases" || namespace !== guardNamespace) return false;
  return verb === "delete"
    ? name.startsWith(holderLeasePrefix)
    : verb === "list" && user === clusterControllers.nodePool;
}
