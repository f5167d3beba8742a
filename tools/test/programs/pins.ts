// The third-party programs and manifests of the long tests, by their names in the cache.

export interface GoProgram {
  readonly kind: "go";
  /** PATH@VERSION. */
  readonly module: string;
  /** The folder of its main package. */
  readonly main: string;
  /** Dependencies, as PATH@VERSION, that replace the versions in its go.mod. */
  readonly replace?: readonly string[];
  /** Folders of the module that are built as empty packages. */
  readonly omit?: readonly string[];
  /** It has C code, and needs a C compiler. */
  readonly usesCgo?: true;
}

export type Source =
  | GoProgram
  | { readonly kind: "module-file"; readonly module: string; readonly path: string }
  | { readonly kind: "image"; readonly image: string; readonly path: string }
  /** A statically linked program of a conda-forge package. */
  | { readonly kind: "conda"; readonly conda: string; readonly program: string }
  /** What a program of a conda-forge package prints. */
  | { readonly kind: "output"; readonly conda: string; readonly program: string; readonly args: readonly string[] }
  | { readonly kind: "download"; readonly url: string }
  | { readonly kind: "checkout"; readonly url: string; readonly tag: string };

const go = (module: string, main = "."): GoProgram => ({ kind: "go", module, main });
const moduleFile = (module: string, path: string): Source => ({ kind: "module-file", module, path });

const csi = "github.com/kubernetes-csi";
const cloudNativePg = "github.com/cloudnative-pg/cloudnative-pg@v1.30.0";
const snapshotter = `${csi}/external-snapshotter/v8@v8.6.0`;
const snapshotClient = `${csi}/external-snapshotter/client/v8@v8.6.0`;
/** With Go 1.27, x/net v0.54.0 lacks a constant that gRPC uses. */
const laterNet = "golang.org/x/net@v0.58.0";
/** The client in its go.mod lacks packages. Go would take the latest, which needs other Kubernetes libraries. */
const snapshotProgram = (main: string): GoProgram => ({
  ...go(snapshotter, main),
  replace: [laterNet, snapshotClient],
});
const velero = "github.com/vmware-tanzu/velero@v1.18.3";
const veleroAws = "github.com/vmware-tanzu/velero-plugin-for-aws@v1.14.3";
const flannel = "github.com/flannel-io/flannel@v0.28.11";
const kyverno = "github.com/kyverno/kyverno@v1.19.1";
const argoCdVersion = "3.4.3";
const argoCd = `github.com/argoproj/argo-cd/v3@v${argoCdVersion}`;
const prometheusOperator = "github.com/prometheus-operator/prometheus-operator@v0.93.0";
const monitoringChart = "kube-prometheus-stack-88.5.3";
const certManagerVersion = "v1.21.1";

/** Its programs are not published as Go modules. */
const certManager = (name: string): Source => ({
  kind: "image",
  image: `quay.io/jetstack/cert-manager-${name}:${certManagerVersion}`,
  path: `/app/cmd/${name}/${name}`,
});

const seaweedCsiVersion = "v1.4.29";
const seaweedCsi = (name: string): Source => ({
  kind: "image",
  image: `chrislusf/${name}:${seaweedCsiVersion}`,
  path: `/${name}`,
});

export const pins: Readonly<Record<string, Source>> = {
  "etcdctl-3.7.4": go("go.etcd.io/etcd/etcdctl/v3@v3.7.4"),
  kine: { ...go("github.com/k3s-io/kine@v0.17.6"), usesCgo: true },

  hostpathplugin: {
    kind: "image",
    image: "registry.k8s.io/sig-storage/hostpathplugin:v1.18.0",
    path: "/hostpathplugin",
  },
  // Its releases since 2.0 have no Go module version, so this is a commit.
  "csi-node-driver-registrar": go(
    `${csi}/node-driver-registrar@v1.3.1-0.20261123145223-94d9281501c9`,
    "cmd/csi-node-driver-registrar",
  ),
  "csi-provisioner": go(`${csi}/external-provisioner/v6@v6.3.0`, "cmd/csi-provisioner"),
  "csi-attacher": { ...go(`${csi}/external-attacher/v4@v4.12.0`, "cmd/csi-attacher"), replace: [laterNet] },
  "csi-resizer": go(`${csi}/external-resizer/v2@v2.2.0`, "cmd/csi-resizer"),
  "csi-snapshotter": snapshotProgram("cmd/csi-snapshotter"),
  "snapshot-controller": snapshotProgram("cmd/snapshot-controller"),
  "snapshot-manifests": moduleFile(snapshotter, "deploy/kubernetes"),
  "snapshot-crds": moduleFile(snapshotClient, "config/crd"),

  livenessprobe: go(`${csi}/livenessprobe@v1.1.1-0.20261123145223-11bc0d8e45f8`, "cmd/livenessprobe"),
  "seaweedfs-csi-driver": seaweedCsi("seaweedfs-csi-driver"),
  "seaweedfs-mount": seaweedCsi("seaweedfs-mount"),
  "seaweedfs-csi.yaml": {
    kind: "download",
    url: `https://raw.githubusercontent.com/seaweedfs/seaweedfs-csi-driver/${seaweedCsiVersion}/deploy/kubernetes/seaweedfs-csi.yaml`,
  },

  // Not every module proxy has the cli-runtime that it names, v0.33.12.
  velero: { ...go(velero, "cmd/velero"), replace: ["k8s.io/cli-runtime@v0.33.4"] },
  "velero-restore-helper": go(velero, "cmd/velero-restore-helper"),
  "velero-plugin-for-aws": go(veleroAws, "velero-plugin-for-aws"),
  "velero-cp-plugin": go(veleroAws, "hack/cp-plugin"),

  // The UDP backend needs cgo, and not every module proxy has the SDK of the other.
  flanneld: { ...go(flannel), omit: ["pkg/backend/udp", "pkg/backend/tencentvpc"] },
  "flannel-install-conf": go(flannel, "cmd/install_conf"),
  "flannel-cni-plugin": {
    kind: "image",
    image: "ghcr.io/flannel-io/flannel-cni-plugin:v1.10.0-flannel1",
    path: "/flannel",
  },
  "flannel.yaml": moduleFile(flannel, "Documentation/kube-flannel.yml"),

  kyverno: go(kyverno, "cmd/kyverno"),
  kyvernopre: go(kyverno, "cmd/kyverno-init"),
  "kyverno-background-controller": go(kyverno, "cmd/background-controller"),
  "kyverno-cleanup-controller": go(kyverno, "cmd/cleanup-controller"),
  "kyverno-reports-controller": go(kyverno, "cmd/reports-controller"),
  "kyverno.yaml": moduleFile(kyverno, "config/install-latest-testing.yaml"),
  // Its module needs the unpublished gitops-engine of its repository.
  argocd: { kind: "conda", conda: `argocd-cli=${argoCdVersion}`, program: "argocd" },
  "argocd-git-verify": moduleFile(argoCd, "hack/git-verify-wrapper.sh"),
  "argocd.yaml": moduleFile(argoCd, "manifests/core-install.yaml"),

  "cloudnative-pg": go(cloudNativePg, "cmd/manager"),
  "cloudnative-pg.yaml": moduleFile(cloudNativePg, "releases/cnpg-1.30.0.yaml"),
  "source-controller": go("github.com/fluxcd/source-controller@v1.9.0"),
  "kustomize-controller": go("github.com/fluxcd/kustomize-controller@v1.9.6"),
  "flux.yaml": {
    kind: "output",
    conda: "flux=2.8.8",
    program: "flux",
    args: ["install", "--export", "--components=source-controller,kustomize-controller"],
  },
  "cert-manager-controller": certManager("controller"),
  "cert-manager-webhook": certManager("webhook"),
  "cert-manager-cainjector": certManager("cainjector"),
  "cert-manager.yaml": {
    kind: "download",
    url: `https://github.com/cert-manager/cert-manager/releases/download/${certManagerVersion}/cert-manager.yaml`,
  },

  "kube-state-metrics": go("k8s.io/kube-state-metrics/v2@v2.19.1"),
  node_exporter: go("github.com/prometheus/node_exporter@v1.10.2"),
  "prometheus-operator": go(prometheusOperator, "cmd/operator"),
  "prometheus-config-reloader": go(prometheusOperator, "cmd/prometheus-config-reloader"),
  "kube-prometheus-stack.tgz": {
    kind: "download",
    url: `https://github.com/prometheus-community/helm-charts/releases/download/${monitoringChart}/${monitoringChart}.tgz`,
  },
  "kube-prometheus": {
    kind: "checkout",
    url: "https://github.com/prometheus-operator/kube-prometheus",
    tag: "v0.18.0",
  },
};
