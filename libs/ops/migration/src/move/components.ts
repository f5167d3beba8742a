// Recognizes the objects that k3s or kubeadm installs, and whose work triarch does itself or does not need.
import { objectAt, textAt } from "@triarch/apimachinery";
import { isCore, labelOf, metadataOf, type SourceObject } from "../source-object.ts";

/** What takes the place of each component. */
export const components = {
  CoreDNS: "each node serves cluster DNS",
  "kube-proxy": "each node has triarch's own",
  Flannel: "the pod network is built in",
  ServiceLB: "the setting `load-balancer-pool nodes` gives Services the nodes' addresses",
  "metrics-server": "`metrics.k8s.io` is built in",
  "local-path-provisioner": "its StorageClass is served by the built-in provisioner",
  "helm-controller": "the releases keep running, and `helm upgrade` changes them",
  "upgrade Plans": "`triarch upgrade` upgrades the hosts",
  "static pods": "the control plane is built in, and any other static pod returns with its manifest",
  "join credentials": "hosts join with `triarch token create`",
  "control plane": "triarch's servers have their own",
} as const;

export type Component = keyof typeof components;

/** By the name of the manifest in k3s's `server/manifests`, which is also that of its Addon. */
const packagedManifests: ReadonlyMap<string, Component> = new Map([
  ["coredns", "CoreDNS"],
  ["local-storage", "local-path-provisioner"],
  ["ccm", "control plane"],
  ["rolebindings", "control plane"],
  ...[
    "aggregated-metrics-reader",
    "auth-delegator",
    "auth-reader",
    "metrics-apiservice",
    "metrics-server-deployment",
    "metrics-server-service",
    "resource-reader",
  ].map((name) => [name, "metrics-server"] as const),
]);

/** The objects of kubeadm, and of each project's own manifest. */
const knownNames: Readonly<Partial<Record<Component, readonly string[]>>> = {
  CoreDNS: [
    "Deployment kube-system/coredns",
    "Service kube-system/kube-dns",
    "ServiceAccount kube-system/coredns",
    "ClusterRole system:coredns",
    "ClusterRoleBinding system:coredns",
  ],
  "kube-proxy": [
    ...["DaemonSet", "ServiceAccount", "Role", "RoleBinding"].map((kind) => `${kind} kube-system/kube-proxy`),
    "ClusterRoleBinding kubeadm:node-proxier",
  ],
  Flannel: [
    ...["kube-flannel", "kube-system"].flatMap((namespace) => [
      `DaemonSet ${namespace}/kube-flannel-ds`,
      `ServiceAccount ${namespace}/flannel`,
    ]),
    "ClusterRole flannel",
    "ClusterRoleBinding flannel",
  ],
  ServiceLB: ["ServiceAccount kube-system/svclb"],
  "metrics-server": [
    ...["Deployment", "Service", "ServiceAccount"].map((kind) => `${kind} kube-system/metrics-server`),
    "RoleBinding kube-system/metrics-server-auth-reader",
    "ClusterRole system:metrics-server",
    "ClusterRoleBinding system:metrics-server",
    "ClusterRoleBinding metrics-server:system:auth-delegator",
  ],
  "local-path-provisioner": [
    "Deployment local-path-storage/local-path-provisioner",
    "ClusterRole local-path-provisioner-role",
    "ClusterRoleBinding local-path-provisioner-bind",
  ],
  // `kubeadm:cluster-admins` stays, because admin.conf has its rights from it.
  "join credentials": [
    "ClusterRoleBinding kubeadm:kubelet-bootstrap",
    "ClusterRoleBinding kubeadm:node-autoapprove-bootstrap",
    "ClusterRoleBinding kubeadm:get-nodes",
  ],
  "control plane": [
    "Secret kube-system/k3s-serving",
    // They name the old servers, and a server on loopback never overwrites them.
    ...["Endpoints", "EndpointSlice"].map((kind) => `${kind} default/kubernetes`),
    ...["k3s", "k3s-etcd", "k3s-cloud-controller-manager"].map((name) => `Lease kube-system/${name}`),
  ],
};
const byName: ReadonlyMap<string, Component> = new Map(
  Object.entries(knownNames).flatMap(([component, labels]) => labels.map((label) => [label, component as Component])),
);

/** These would program the same addresses and rules as triarch. The others can run beside it, and take precedence. */
const conflicting: readonly Component[] = ["kube-proxy", "Flannel"];
/** They hold data, or settings that the user may have changed. */
export const keptKinds: readonly string[] = ["ConfigMap", "StorageClass", "PersistentVolumeClaim", "PersistentVolume"];
const installerKinds: readonly string[] = ["Job", "ServiceAccount", "ClusterRoleBinding"];
export const serviceLbLabels = {
  name: "svccontroller.k3s.cattle.io/svcname",
  namespace: "svccontroller.k3s.cattle.io/svcnamespace",
} as const;

/** The component that the object belongs to directly, and not by way of an owner. */
export function componentOf(source: SourceObject): Component | undefined {
  if (keptKinds.includes(source.kind)) return undefined;
  return fromK3sOwner(source) ?? fromName(source) ?? fromMarks(source);
}

/** k3s annotates what it applies with the object that it was applied for. */
function fromK3sOwner(source: SourceObject): Component | undefined {
  const { annotations = {} } = metadataOf(source);
  const ownerType = annotations["objectset.rio.cattle.io/owner-gvk"];
  if (ownerType === "helm.cattle.io/v1, Kind=HelmChart")
    return installerKinds.includes(source.kind) ? "helm-controller" : undefined;
  if (!["", "kube-system"].includes(source.namespace)) return undefined;
  if (source.group === "k3s.cattle.io" && source.kind === "Addon") return packagedManifests.get(source.name);
  const manifest = annotations["objectset.rio.cattle.io/owner-name"] ?? "";
  return ownerType === "k3s.cattle.io/v1, Kind=Addon" ? packagedManifests.get(manifest) : undefined;
}

/** A Helm release of the same program is the user's own choice, and `helm` expects its objects. */
function fromName(source: SourceObject): Component | undefined {
  const component = byName.get(labelOf(source));
  const isRelease = metadataOf(source).labels?.["app.kubernetes.io/managed-by"] === "Helm";
  return component !== undefined && isRelease && !conflicting.includes(component) ? undefined : component;
}

function fromMarks(source: SourceObject): Component | undefined {
  const { labels = {}, annotations = {} } = metadataOf(source);
  const { group, kind, namespace, name, object } = source;
  if (group === "apps" && kind === "DaemonSet" && serviceLbLabels.name in labels) return "ServiceLB";
  if (isCore(source, "Pod") && "kubernetes.io/config.mirror" in annotations) return "static pods";
  if (group === "storage.k8s.io" && kind === "CSINode") return "control plane";
  if (upgradesDistribution(source)) return "upgrade Plans";
  if (namespace !== "kube-system") return undefined;
  if (kind === "Lease" && "apiserver.kubernetes.io/identity" in labels) return "control plane";
  const isCredential =
    textAt(object, "type") === "bootstrap.kubernetes.io/token" || name.endsWith(".node-password.k3s");
  return isCore(source, "Secret") && isCredential ? "join credentials" : undefined;
}

/** A Plan of the system-upgrade-controller, or its Job or pod. It would cordon a new host, and run as root on it. */
function upgradesDistribution(source: SourceObject): boolean {
  const { group, kind, object } = source;
  const isPlan = group === "upgrade.cattle.io" && kind === "Plan";
  const isRun =
    (isCore(source, "Pod") || (group === "batch" && kind === "Job")) &&
    "upgrade.cattle.io/plan" in (metadataOf(source).labels ?? {});
  if (!isPlan && !isRun) return false;
  const spec = objectAt(object, "spec") ?? {};
  const pod = objectAt(objectAt(spec, "template") ?? {}, "spec") ?? spec;
  const steps = isPlan ? [spec["prepare"], spec["upgrade"]] : [pod["initContainers"], pod["containers"]];
  return /k3s-upgrade|kubeadm/.test(JSON.stringify(steps));
}
