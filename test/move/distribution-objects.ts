// Objects with the names and marks of those that k3s and kubeadm create, from their documentation and source. Their
// containers only sleep.
import { localImage } from "@triarch/machine";

const system = "kube-system";
type Metadata = { readonly name: string; readonly namespace?: string } & Record<string, unknown>;

export function workload(kind: "Deployment" | "DaemonSet", metadata: Metadata, spec: object = {}, container = {}) {
  const labels = { app: metadata.name };
  const containers = [{ name: "c", image: localImage, command: ["sleep", "3600"], ...container }];
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 0, containers, ...spec } };
  return { apiVersion: "apps/v1", kind, metadata, spec: { selector: { matchLabels: labels }, template } };
}

function service(metadata: Metadata, spec: object) {
  return { apiVersion: "v1", kind: "Service", metadata, spec };
}

function appliedFor(type: string, owner: string, name: string, namespace: string | undefined): Metadata {
  const annotations = { "objectset.rio.cattle.io/owner-gvk": type, "objectset.rio.cattle.io/owner-name": owner };
  return { name, ...(namespace !== undefined && { namespace }), annotations };
}

const ofAddon = (addon: string, name: string, namespace: string | undefined) =>
  appliedFor("k3s.cattle.io/v1, Kind=Addon", addon, name, namespace);

export const localPathClass = {
  apiVersion: "storage.k8s.io/v1",
  kind: "StorageClass",
  metadata: { name: "local-path" },
  provisioner: "rancher.io/local-path",
  volumeBindingMode: "WaitForFirstConsumer",
};

/** What the local-path provisioner makes for a claim. */
export function provisionedVolume(claim: string, source: object) {
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: ["old"] }];
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name: `pvc-${claim}`, annotations: { "pv.kubernetes.io/provisioned-by": "rancher.io/local-path" } },
    spec: {
      ...source,
      accessModes: ["ReadWriteOnce"],
      capacity: { storage: "1Gi" },
      claimRef: { namespace: "shop", name: claim },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      persistentVolumeReclaimPolicy: "Delete",
      storageClassName: "local-path",
    },
  };
}

export const k3sDefinitions = [
  ["helm.cattle.io", "HelmChart"],
  ["k3s.cattle.io", "Addon"],
].map(([group, kind = ""]) => {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: "Namespaced",
      names: { kind, plural },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
});

/** What helm-controller leaves beside a release. */
export function helmChartObjects(name: string, targetNamespace: string) {
  const containers = [{ name: "helm", image: localImage, command: ["true"] }];
  return [
    {
      apiVersion: "helm.cattle.io/v1",
      kind: "HelmChart",
      metadata: { name, namespace: system, finalizers: ["wrangler.cattle.io/on-helm-chart-remove"] },
      spec: { chart: name, targetNamespace },
    },
    {
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: appliedFor("helm.cattle.io/v1, Kind=HelmChart", name, `helm-install-${name}`, system),
      spec: { template: { spec: { restartPolicy: "OnFailure", containers } } },
    },
  ];
}

export function serviceLb(namespace: string, name: string) {
  const labels = { "svccontroller.k3s.cattle.io/svcname": name, "svccontroller.k3s.cattle.io/svcnamespace": namespace };
  return workload("DaemonSet", { name: `svclb-${name}-0a1b2c3d`, namespace: system, labels });
}

const dnsSpec = (clusterIP: string) => ({
  clusterIP,
  selector: { app: "coredns" },
  ports: [{ port: 53, protocol: "UDP" }],
});

export const k3sObjects = [
  { apiVersion: "k3s.cattle.io/v1", kind: "Addon", metadata: { name: "coredns", namespace: system } },
  workload("Deployment", ofAddon("coredns", "coredns", system)),
  service(ofAddon("coredns", "kube-dns", system), dnsSpec("10.43.0.10")),
  workload(
    "Deployment",
    ofAddon("local-storage", "local-path-provisioner", system),
    {},
    {
      command: ["sh", "-c", "sleep 3600", "local-path-provisioner"],
    },
  ),
  workload("Deployment", ofAddon("metrics-server-deployment", "metrics-server", system)),
  service(ofAddon("metrics-server-service", "metrics-server", system), { ports: [{ port: 443 }] }),
  {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: ofAddon("metrics-apiservice", "v1beta1.metrics.k8s.io", undefined),
    spec: {
      group: "metrics.k8s.io",
      version: "v1beta1",
      service: { namespace: system, name: "metrics-server" },
      insecureSkipTLSVerify: true,
      groupPriorityMinimum: 100,
      versionPriority: 100,
    },
  },
  {
    apiVersion: "node.k8s.io/v1",
    kind: "RuntimeClass",
    metadata: ofAddon("runtimes", "crun", undefined),
    handler: "crun",
  },
];

export const k3sNodePatch = {
  metadata: {
    finalizers: ["wrangler.cattle.io/node"],
    labels: { "node.kubernetes.io/instance-type": "k3s", "node-role.kubernetes.io/control-plane": "true", disk: "ssd" },
    annotations: {
      "k3s.io/hostname": "old",
      "k3s.io/node-args": '["server"]',
      "flannel.alpha.coreos.com/backend-type": "vxlan",
    },
  },
  spec: { providerID: "k3s://old" },
};

const clusterConfiguration = {
  apiVersion: "kubeadm.k8s.io/v1beta4",
  kind: "ClusterConfiguration",
  networking: { dnsDomain: "cluster.local", podSubnet: "10.244.0.0/16", serviceSubnet: "10.96.0.0/12" },
};

export const kubeadmObjects = [
  { apiVersion: "v1", kind: "Namespace", metadata: { name: "kube-flannel" } },
  workload("DaemonSet", { name: "kube-flannel-ds", namespace: "kube-flannel" }),
  workload("DaemonSet", { name: "kube-proxy", namespace: system }),
  workload("Deployment", { name: "coredns", namespace: system }),
  service({ name: "kube-dns", namespace: system }, dnsSpec("10.96.0.10")),
  {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "kubeadm-config", namespace: system },
    data: { ClusterConfiguration: JSON.stringify(clusterConfiguration) },
  },
];
