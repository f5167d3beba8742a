import t from "tap";
import { type JsonObject, objectAt } from "@triarch/apimachinery";
import { describeMove, labelOf, planMove, type SourceObject, sourceObject } from "@triarch/migration";

/** @param label such as `apps/v1 Deployment kube-system/coredns`. The uid is the part after the API version. */
function object(label: string, metadata: object = {}, rest: object = {}) {
  const [apiVersion = "", kind = "", path = ""] = label.split(" ");
  const [name, namespace] = path.split("/").reverse();
  return sourceObject({
    apiVersion,
    kind,
    metadata: { name, namespace, uid: `${kind} ${path}`, ...metadata },
    ...rest,
  });
}
const appliedFor = (type: string, name: string) => ({
  annotations: { "objectset.rio.cattle.io/owner-gvk": type, "objectset.rio.cattle.io/owner-name": name },
});
const ofAddon = (name: string) => appliedFor("k3s.cattle.io/v1, Kind=Addon", name);
const ofChart = appliedFor("helm.cattle.io/v1, Kind=HelmChart", "traefik");
const ownedBy = (uid: string) => ({ ownerReferences: [{ uid }] });
const ofHelm = { labels: { "app.kubernetes.io/managed-by": "Helm" } };

const actionOn = (source: SourceObject) => planMove([source])[0]?.action;

function adapted(source: SourceObject) {
  const [change] = planMove([source]);
  if (change?.action !== "adapt") throw new Error(`${labelOf(source)} is not adapted`);
  const next: JsonObject = structuredClone(change.object);
  return { metadata: objectAt(next, "metadata"), spec: objectAt(next, "spec"), status: objectAt(next, "status") };
}

t.test("the old distribution's components go with their dependents, and nothing else does", async (t) => {
  const dns = { namespace: "kube-system", name: "kube-dns" };
  const removed = {
    CoreDNS: [
      object("apps/v1 Deployment kube-system/coredns", ofAddon("coredns")),
      object("v1 Pod kube-system/coredns-1-a", ownedBy("ReplicaSet kube-system/coredns-1")),
      object("apps/v1 ReplicaSet kube-system/coredns-1", ownedBy("Deployment kube-system/coredns")),
      object("v1 Service kube-system/kube-dns"),
      object("v1 Endpoints kube-system/kube-dns"),
      object("networking.k8s.io/v1 IPAddress 10.43.0.10", {}, { spec: { parentRef: dns } }),
      object("k3s.cattle.io/v1 Addon kube-system/coredns"),
    ],
    "metrics-server": [
      object("v1 Service kube-system/metrics-server"),
      object(
        "apiregistration.k8s.io/v1 APIService v1beta1.metrics.k8s.io",
        {},
        { spec: { service: { ...dns, name: "metrics-server" } } },
      ),
    ],
    Flannel: [object("apps/v1 DaemonSet kube-flannel/kube-flannel-ds", ofHelm)],
    "kube-proxy": [object("apps/v1 DaemonSet kube-system/kube-proxy")],
    "helm-controller": [object("batch/v1 Job shop/helm-install-traefik", ofChart)],
    "control plane": [
      object("v1 Endpoints default/kubernetes"),
      object("discovery.k8s.io/v1 EndpointSlice default/kubernetes"),
    ],
    "static pods": [object("v1 Pod kube-system/etcd-n1", { annotations: { "kubernetes.io/config.mirror": "x" } })],
    "upgrade Plans": [
      object("upgrade.cattle.io/v1 Plan up/server", {}, { spec: { upgrade: { image: "rancher/k3s-upgrade" } } }),
      object(
        "batch/v1 Job up/apply",
        { labels: { "upgrade.cattle.io/plan": "server" } },
        { spec: { template: { spec: { containers: [{ image: "rancher/k3s-upgrade:v1" }] } } } },
      ),
      object("v1 Pod up/apply-a", ownedBy("Job up/apply")),
    ],
    "join credentials": [
      object("v1 Secret kube-system/bootstrap-token-abcdef", {}, { type: "bootstrap.kubernetes.io/token" }),
      object("v1 Secret kube-system/n1.node-password.k3s"),
    ],
  };
  const kept = [
    object("upgrade.cattle.io/v1 Plan up/packages", {}, { spec: { upgrade: { image: "ubuntu" } } }),
    object("v1 Service default/kubernetes"),
    object("v1 Endpoints shop/kubernetes"),
    object("v1 ConfigMap kube-system/coredns", ofAddon("coredns")),
    object("storage.k8s.io/v1 StorageClass local-path", ofAddon("local-storage")),
    object("apps/v1 Deployment kube-system/own-manifest", ofAddon("own")),
    object("apps/v1 Deployment shop/coredns", ofAddon("coredns")),
    object("apps/v1 Deployment kube-system/metrics-server", ofHelm),
    object("v1 Secret kube-system/chart-values-traefik", ofChart),
    object("v1 Secret kube-system/sh.helm.release.v1.traefik.v1"),
    object("rbac.authorization.k8s.io/v1 ClusterRoleBinding kubeadm:cluster-admins"),
    object("v1 ConfigMap kube-system/owned", ownedBy("Deployment kube-system/coredns")),
  ];
  const found = planMove([...Object.values(removed).flat(), ...kept]).map(
    (change) => `${"component" in change ? change.component : change.action}: ${labelOf(change.source)}`,
  );
  const wanted = Object.entries(removed).flatMap(([name, objects]) =>
    objects.map((source) => `${name}: ${labelOf(source)}`),
  );
  t.strictSame(found, wanted);
});

t.test("a Service loses only ServiceLB's addresses", async (t) => {
  const labels = { "svccontroller.k3s.cattle.io/svcname": "web", "svccontroller.k3s.cattle.io/svcnamespace": "shop" };
  const status = { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } };
  const changes = planMove([
    object("apps/v1 DaemonSet kube-system/svclb-web-1", { labels }),
    object("v1 Service shop/web", { finalizers: ["service.kubernetes.io/load-balancer-cleanup", "a.b/c"] }, { status }),
    object("v1 Service shop/metal", {}, { status }),
  ]);
  t.match(changes, [{ component: "ServiceLB" }, { object: { metadata: { finalizers: [/^a.b\/c$/] } } }]);
  t.equal(changes.length, 2);
  t.notMatch(JSON.stringify(changes[1]?.action === "adapt" && changes[1].object), "192.0.2.1");
  t.match(describeMove(changes), [/^Removed ServiceLB \(.*load-balancer-pool/, "  DaemonSet kube-system/svclb-web-1"]);
});

t.test("a Node keeps what workloads select it by", async (t) => {
  const taints = [{ key: "db", effect: "NoSchedule" }];
  const metadata = {
    finalizers: ["wrangler.cattle.io/node"],
    labels: { disk: "ssd", "node.kubernetes.io/instance-type": "k3s" },
    annotations: {
      "k3s.io/node-args": "[]",
      "etcd.k3s.cattle.io/node-name": "n",
      "flannel.alpha.coreos.com/public-ip": "",
      own: "",
    },
  };
  const spec = { taints, providerID: "k3s://n1", podCIDR: "10.42.0.0/24", podCIDRs: ["10.42.0.0/24"] };
  const node = adapted(object("v1 Node n1", metadata, { spec, status: { addresses: [{ address: "192.0.2.1" }] } }));
  t.strictSame(node.metadata, { name: "n1", uid: "Node n1", labels: { disk: "ssd" }, annotations: { own: "" } });
  t.strictSame([node.spec, node.status], [{ taints }, {}]);
});

t.test("a Node loses the id of its cloud's machine", async (t) => {
  const node = object("v1 Node n1", {}, { spec: { providerID: "example://111" } });
  t.strictSame(adapted(node).spec, {});
  t.match(describeMove(planMove([node])).join(), "loses its providerID");
});

t.test("claims lose the old machines' devices", async (t) => {
  const label = "resource.k8s.io/v1 ResourceClaim a/gpu";
  t.strictSame(adapted(object(label, {}, { status: { allocation: {}, reservedFor: [{ name: "p" }] } })).status, {});
  t.equal(actionOn(object(label, {}, { status: {} })), undefined);
});

t.test("pods start again", async (t) => {
  const running = { spec: { nodeName: "n1" }, status: { phase: "Running", podIP: "10.42.0.5" } };
  const pinned = object("v1 Pod a/p", { managedFields: [{ fieldsV1: { "f:spec": { "f:nodeName": {} } } }] }, running);
  const { spec, status } = adapted(object("v1 Pod a/p", {}, running));
  t.strictSame([spec, status], [{}, { phase: "Pending" }]);
  t.strictSame(adapted(pinned).spec, { nodeName: "n1" });
  t.equal(actionOn(object("v1 Pod a/p", {}, { ...running, status: { phase: "Succeeded" } })), undefined);
  t.equal(actionOn(object("v1 Pod a/p", { deletionTimestamp: "2027-01-01T00:00:00Z" }, running)), "finishDeletion");
  t.equal(actionOn(object("v1 Namespace a")), undefined);
});

t.test("a local volume is neither deleted nor created", async (t) => {
  const volume = (source: object) =>
    object("v1 PersistentVolume v", {}, { spec: { claimRef: {}, persistentVolumeReclaimPolicy: "Delete", ...source } });
  for (const type of ["DirectoryOrCreate", "", undefined])
    t.match(adapted(volume({ hostPath: { path: "/v", type } })).spec, {
      persistentVolumeReclaimPolicy: "Retain",
      hostPath: { type: /^Directory$/ },
    });
  t.equal(adapted(volume({ local: { path: "/v" } })).spec?.["persistentVolumeReclaimPolicy"], "Retain");
  const annotationsOf = (source: object) => adapted(volume(source)).metadata?.["annotations"];
  t.same(annotationsOf({ local: { path: "/v" } }), { "triarch.dev/expects-files": "true" });
  t.equal(annotationsOf({ local: { path: "/v" }, claimRef: undefined }), undefined, "no claim has used it");
  t.equal(annotationsOf({ local: { path: "/dev/v" }, volumeMode: "Block" }), undefined);
  t.equal(actionOn(volume({ csi: { driver: "d" } })), undefined);
});

t.test("a finalizer stays if its controller can run here", async (t) => {
  const finalizers = ["wrangler.cattle.io/on-helm-chart-remove"];
  t.notOk(adapted(object("helm.cattle.io/v1 HelmChart a/c", { finalizers })).metadata?.["finalizers"]);
  t.equal(actionOn(object("fleet.cattle.io/v1alpha1 Bundle a/b", { finalizers })), undefined);
});
