// The permissions of triarch's own components. They are compiled in and add to the stored default roles, so editing a
// role cannot lock a component out.
import { clusterControllerRules } from "./cluster-controllers.ts";
import type { PolicyRule } from "./policy-rule.ts";
import { authenticatedGroup, serviceAccountsGroup, unauthenticatedGroup } from "./user.ts";

const read = ["get", "list", "watch"];
const write = ["create", "update", "patch", "delete"];

/** Clients discover the servers in this EndpointSlice. */
const findServers: PolicyRule = { verbs: read, apiGroups: ["discovery.k8s.io"], resources: ["endpointslices"] };

const everyComponent: readonly PolicyRule[] = [
  { verbs: ["create", "patch", "update"], apiGroups: ["", "events.k8s.io"], resources: ["events"] },
  findServers,
];

const scheduler: readonly PolicyRule[] = [
  ...everyComponent,
  { verbs: ["create"], apiGroups: ["coordination.k8s.io"], resources: ["leases"] },
  {
    verbs: [...read, "update", "patch"],
    apiGroups: ["coordination.k8s.io"],
    resources: ["leases"],
    resourceNames: ["kube-scheduler"],
  },
  { verbs: ["patch", "update"], apiGroups: [""], resources: ["persistentvolumes", "persistentvolumeclaims"] },
  { verbs: [...read, "delete"], apiGroups: [""], resources: ["pods"] },
  { verbs: ["create"], apiGroups: [""], resources: ["bindings", "pods/binding"] },
  { verbs: ["patch", "update"], apiGroups: [""], resources: ["pods/status"] },
  {
    verbs: read,
    apiGroups: [""],
    resources: [
      "nodes",
      "namespaces",
      "services",
      "endpoints",
      "replicationcontrollers",
      "persistentvolumes",
      "persistentvolumeclaims",
    ],
  },
  { verbs: read, apiGroups: ["apps"], resources: ["replicasets", "statefulsets"] },
  { verbs: read, apiGroups: ["policy"], resources: ["poddisruptionbudgets"] },
  { verbs: read, apiGroups: ["scheduling.k8s.io"], resources: ["priorityclasses"] },
  { verbs: read, apiGroups: ["storage.k8s.io", "resource.k8s.io"], resources: ["*"] },
  { verbs: ["create", "delete", "patch", "update"], apiGroups: ["resource.k8s.io"], resources: ["resourceclaims"] },
  {
    verbs: ["patch", "update"],
    apiGroups: ["resource.k8s.io"],
    resources: ["resourceclaims/status", "resourceclaims/binding"],
  },
];

/**
 * Enough for every controller, because they share this identity without --use-service-account-credentials.
 * It may issue a token for any account in any case.
 */
const controllerManager: readonly PolicyRule[] = [
  ...everyComponent,
  { verbs: [...read, "patch", "update", "delete", "deletecollection"], apiGroups: ["*"], resources: ["*"] },
  { verbs: ["create"], apiGroups: ["coordination.k8s.io"], resources: ["leases"] },
  // Aggregated cluster roles contain permissions that the controller manager itself lacks.
  { verbs: ["escalate"], apiGroups: ["rbac.authorization.k8s.io"], resources: ["clusterroles"] },
  {
    verbs: ["create"],
    apiGroups: [""],
    resources: [
      "configmaps",
      "endpoints",
      "persistentvolumeclaims",
      "persistentvolumes",
      "pods",
      "pods/eviction",
      "serviceaccounts",
    ],
  },
  { verbs: ["create"], apiGroups: ["apps"], resources: ["replicasets", "controllerrevisions"] },
  { verbs: ["create"], apiGroups: ["batch"], resources: ["jobs"] },
  { verbs: ["create"], apiGroups: ["resource.k8s.io"], resources: ["resourceclaims"] },
  { verbs: ["create"], apiGroups: ["node.k8s.io"], resources: ["runtimeclasses"] },
  { verbs: ["create"], apiGroups: ["storage.k8s.io"], resources: ["storageclasses"] },
  { verbs: ["create"], apiGroups: ["discovery.k8s.io"], resources: ["endpointslices"] },
  { verbs: ["create"], apiGroups: ["networking.k8s.io"], resources: ["ipaddresses", "servicecidrs"] },
  { verbs: ["create"], apiGroups: ["storage.k8s.io"], resources: ["storageclasses", "volumeattachments"] },
  { verbs: ["create"], apiGroups: ["resource.k8s.io"], resources: ["resourceclaims"] },
  { verbs: ["create"], apiGroups: ["authorization.k8s.io"], resources: ["subjectaccessreviews"] },
  {
    verbs: ["approve"],
    apiGroups: ["certificates.k8s.io"],
    resources: ["signers"],
    resourceNames: ["kubernetes.io/kube-apiserver-client-kubelet"],
  },
  { verbs: ["sign"], apiGroups: ["certificates.k8s.io"], resources: ["signers"], resourceNames: ["kubernetes.io/*"] },
  { verbs: ["create"], apiGroups: ["certificates.k8s.io"], resources: ["clustertrustbundles"] },
  {
    verbs: ["attest"],
    apiGroups: ["certificates.k8s.io"],
    resources: ["signers"],
    resourceNames: ["kubernetes.io/kube-apiserver-serving"],
  },
];

const kubeProxy: readonly PolicyRule[] = [
  ...everyComponent,
  // Of pods, the API server serves this user only the fields that NetworkPolicy needs.
  { verbs: read, apiGroups: [""], resources: ["services", "endpoints", "nodes", "pods", "namespaces"] },
  { verbs: read, apiGroups: ["networking.k8s.io"], resources: ["servicecidrs", "networkpolicies"] },
  // They have the WireGuard keys.
  { verbs: read, apiGroups: ["triarch.dev"], resources: ["hosts"] },
];

/** The rules of every kubelet. Rules that depend on the node are in `node-authorizer.ts`. */
export const nodeRules: readonly PolicyRule[] = [
  ...everyComponent,
  // A node routes to the other nodes' pod networks.
  { verbs: read, apiGroups: [""], resources: ["services", "nodes"] },
  // It reclaims local volumes that no pod uses any more. The API server serves it only an outline of each.
  { verbs: ["list", "watch"], apiGroups: [""], resources: ["persistentvolumes"] },
  { verbs: ["get"], apiGroups: [""], resources: ["endpoints"] },
  { verbs: [...read, "create"], apiGroups: ["certificates.k8s.io"], resources: ["certificatesigningrequests"] },
  { verbs: read, apiGroups: ["certificates.k8s.io"], resources: ["clustertrustbundles"] },
  { verbs: read, apiGroups: ["node.k8s.io"], resources: ["runtimeclasses"] },
  { verbs: read, apiGroups: ["storage.k8s.io"], resources: ["csidrivers"] },
  // For delegated authentication and authorization on the kubelet's server.
  { verbs: ["create"], apiGroups: ["authentication.k8s.io"], resources: ["tokenreviews"] },
  {
    verbs: ["create"],
    apiGroups: ["authorization.k8s.io"],
    resources: ["subjectaccessreviews", "localsubjectaccessreviews"],
  },
  // Admission limits these to the node's own pods.
  { verbs: ["create", "delete"], apiGroups: [""], resources: ["pods"] },
  { verbs: ["update", "patch"], apiGroups: [""], resources: ["pods/status"] },
  { verbs: ["create"], apiGroups: [""], resources: ["pods/eviction"] },
  { verbs: ["create"], apiGroups: ["certificates.k8s.io"], resources: ["podcertificaterequests"] },
  // Admission limits this to the node's own slices.
  { verbs: ["create"], apiGroups: ["resource.k8s.io"], resources: ["resourceslices"] },
];

export const userRules: ReadonlyMap<string, readonly PolicyRule[]> = new Map([
  ...clusterControllerRules,
  ["system:kube-scheduler", scheduler],
  ["system:kube-controller-manager", controllerManager],
  ["system:kube-proxy", kubeProxy],
  ["system:triarch-balancer", [findServers]],
  [
    "kube-apiserver-kubelet-client",
    [{ verbs: ["*"], apiGroups: [""], resources: ["nodes/proxy", "nodes/log", "nodes/stats", "nodes/metrics"] }],
  ],
]);

const healthPaths = ["/healthz", "/livez", "/livez/*", "/readyz", "/readyz/*", "/version", "/version/"];
const discoveryPaths = ["/api", "/api/*", "/apis", "/apis/*", "/openapi", "/openapi/*"];

/** Every authenticated user may review their own identity and permissions. */
const selfReviews: readonly PolicyRule[] = [
  { verbs: ["create"], apiGroups: ["authentication.k8s.io"], resources: ["selfsubjectreviews"] },
  {
    verbs: ["create"],
    apiGroups: ["authorization.k8s.io"],
    resources: ["selfsubjectaccessreviews", "selfsubjectrulesreviews"],
  },
];
const issuerPaths = [
  "/.well-known/openid-configuration",
  "/.well-known/openid-configuration/",
  "/openid/v1/jwks",
  "/openid/v1/jwks/",
];

const publicInfo: PolicyRule = { verbs: ["get"], nonResourceURLs: healthPaths };
const discovery: PolicyRule = { verbs: ["get"], nonResourceURLs: [...healthPaths, ...discoveryPaths] };
const issuer: PolicyRule = { verbs: ["get"], nonResourceURLs: issuerPaths };

export const groupRules: ReadonlyMap<string, readonly PolicyRule[]> = new Map([
  [unauthenticatedGroup, [publicInfo]],
  [authenticatedGroup, [discovery, ...selfReviews]],
  [serviceAccountsGroup, [issuer]],
]);

/** The role that holds a group's rule in Kubernetes. */
export const roleOfGroupRule: ReadonlyMap<PolicyRule, string> = new Map([
  [publicInfo, "system:public-info-viewer"],
  [discovery, "system:discovery"],
  [issuer, "system:service-account-issuer-discovery"],
  ...selfReviews.map((rule): [PolicyRule, string] => [rule, "system:basic-user"]),
]);

export const writeVerbs: readonly string[] = write;
