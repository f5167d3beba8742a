import t from "tap";
import { applyDefaults } from "@triarch/api";
import type { MutableObject } from "@triarch/apimachinery";
import { checkObjects, Inventory, type SourceObject, sourceObject, verdictsOf } from "@triarch/migration";

/** @param label such as `apps/v1 Deployment apps/web`. The uid is the part after the API version. */
function object(label: string, rest: object = {}, metadata: object = {}): SourceObject {
  const [apiVersion = "", kind = "", path = ""] = label.split(" ");
  const [name, namespace] = path.split("/").reverse();
  const given = { apiVersion, kind, metadata: { name, namespace, uid: `${kind} ${path}`, ...metadata }, ...rest };
  const document = JSON.parse(JSON.stringify(given)) as MutableObject;
  applyDefaults(apiVersion, kind, document);
  return sourceObject(document);
}
const podSpec = (spec: object = {}, container: object = {}) => ({
  containers: [{ name: "c", image: "i", ...container }],
  ...spec,
});
const controller = (spec: object) => ({
  selector: { matchLabels: { app: "a" } },
  template: { metadata: { labels: { app: "a" } }, spec },
});
const web = (spec: object = {}, container: object = {}) =>
  object("apps/v1 Deployment apps/web", { spec: controller(podSpec(spec, container)) });
const ownedBy = (kind: string, path: string) => ({
  ownerReferences: [{ apiVersion: "v1", kind, name: path.split("/").at(-1), uid: `${kind} ${path}`, controller: true }],
});
const mounting = (volume: object) => web({ volumes: [{ name: "v", ...volume }] });
const size = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
const claimed = (source: object) => [
  mounting({ persistentVolumeClaim: { claimName: "data" } }),
  object("v1 PersistentVolumeClaim apps/data", { spec: { ...size, volumeName: "pv" } }),
  object("v1 PersistentVolume pv", {
    spec: { accessModes: size.accessModes, capacity: { storage: "1Gi" }, ...source },
  }),
];
const onNode = {
  required: {
    nodeSelectorTerms: [{ matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: ["n1"] }] }],
  },
};
const localPath = object("storage.k8s.io/v1 StorageClass local-path", {
  provisioner: "rancher.io/local-path",
  volumeBindingMode: "WaitForFirstConsumer",
});
const k3sNode = object(
  "v1 Node n1",
  {},
  {
    annotations: { "k3s.io/node-args": '["server"]' },
    labels: { "node.kubernetes.io/instance-type": "k3s", "node-role.kubernetes.io/control-plane": "true" },
  },
);
const nvidia = object("node.k8s.io/v1 RuntimeClass nvidia", { handler: "nvidia" });
const iscsi = { iscsi: { targetPortal: "192.0.2.1:3260", iqn: "iqn.2001-04.com.example:disk", lun: 0 } };
const service = (spec: object, metadata: object = {}) =>
  object(
    "v1 Service apps/s",
    {
      spec: {
        clusterIP: "10.43.0.9",
        clusterIPs: ["10.43.0.9"],
        ipFamilies: ["IPv4"],
        ipFamilyPolicy: "SingleStack",
        ports: [{ port: 80 }],
        ...spec,
      },
    },
    metadata,
  );
const mirror = { annotations: { "kubernetes.io/config.mirror": "x" }, ...ownedBy("Node", "n1") };

function check(sources: readonly SourceObject[], version?: string): string[] {
  const options = { settings: { "load-balancer-pool": "nodes" }, controlPlanePorts: [6443] };
  return verdictsOf(checkObjects(new Inventory(sources, version), options)).map(({ kind, name, verdict, reasons }) =>
    [`${kind} ${name} ${verdict}`, ...reasons].join(" | "),
  );
}

const cases: Record<string, readonly [readonly SourceObject[], ...RegExp[]]> = {
  "a plain workload": [[web(), service({}), localPath, nvidia, k3sNode], /^Deployment web unchanged$/],
  "a Service in a pool of ServiceLB": [
    [
      service({ type: "LoadBalancer" }, { labels: { "svccontroller.k3s.cattle.io/lbpool": "internal" } }),
      object("v1 Node n2", {}, { labels: { "svccontroller.k3s.cattle.io/enablelb": "true" } }),
    ],
    /^Service s unchanged .*only the nodes with .*enablelb=true and .*lbpool=internal serve it; there is none/,
  ],
  "a pod folds into the top-level owner": [
    [
      web(),
      object("apps/v1 ReplicaSet apps/web-1", { spec: controller(podSpec()) }, ownedBy("Deployment", "apps/web")),
      object("v1 Pod apps/web-1-a", { spec: podSpec({ hostUsers: false }) }, ownedBy("ReplicaSet", "apps/web-1")),
    ],
    /^Deployment web needsChange \| spec.hostUsers: false is not supported/,
  ],
  "an owner that was not read": [
    [object("v1 Pod apps/db-1", { spec: podSpec() }, ownedBy("Cluster", "apps/db"))],
    /^Cluster db unchanged$/,
  ],
  "owners in a cycle": [[object("v1 Pod apps/a", { spec: podSpec() }, ownedBy("Pod", "apps/a"))], /^Pod a unchanged$/],
  "an earlier revision and a finished pod": [
    [
      web(),
      object(
        "apps/v1 ReplicaSet apps/web-0",
        { spec: { replicas: 0, ...controller(podSpec({ hostUsers: false })) } },
        ownedBy("Deployment", "apps/web"),
      ),
      object("v1 Pod apps/done", { spec: podSpec({ hostUsers: false }), status: { phase: "Succeeded" } }),
    ],
    /^Deployment web unchanged$/,
    /^Pod done unchanged$/,
  ],
  "a StatefulSet mounts its claim templates": [
    [
      object("apps/v1 StatefulSet apps/db", {
        spec: {
          ...controller(podSpec({}, { volumeMounts: [{ name: "data", mountPath: "/data" }] })),
          volumeClaimTemplates: [{ metadata: { name: "data" }, spec: size }],
        },
      }),
    ],
    /^StatefulSet db unchanged$/,
  ],
  "an unknown field": [[web({ novel: true })], /needsChange \| unknown field "spec.template.spec.novel"/],
  "a field that new pods lose": [
    [web({ os: { name: "linux" } }, { lifecycle: { stopSignal: "SIGUSR1" } })],
    /needsChange \| new pods lose spec.containers\[0\].lifecycle/,
  ],
  "an invalid object": [
    [web({}, { name: "Upper" })],
    /needsChange \| every update is rejected until you fix spec.template.spec.containers\[0\].name/,
  ],
  "a kind that is not served": [
    [object("policy/v1beta1 PodSecurityPolicy p")],
    /cannotRun \| policy\/v1beta1 PodSecurityPolicy is not served/,
  ],
  "a version that is not served": [
    [object("resource.k8s.io/v1alpha3 DeviceTaintRule r")],
    /needsChange.* as resource.k8s.io\/v1$/,
  ],
  "resource claims": [
    [web({ resourceClaims: [{ name: "gpu", resourceClaimName: "gpu" }] })],
    /needsChange \| spec.resourceClaims needs a runtime with CDI/,
  ],
  "an inline in-tree volume": [[mounting(iscsi)], /needsChange \| spec.volumes\[0\].iscsi is not supported/],
  "an in-tree volume through a claim": [
    claimed(iscsi),
    /^PersistentVolume pv needsChange/,
    /^Deployment web needsChange \| its claim data: the iscsi volume pv/,
  ],
  "a local volume": [
    claimed({ local: { path: "/srv/pv" }, nodeAffinity: onNode }),
    /unchanged \| its claim data: its data must be at \/srv\/pv on a node named n1$/,
  ],
  "a claim that local-path rejects": [
    [
      localPath,
      object("v1 PersistentVolumeClaim apps/shared", {
        spec: { ...size, accessModes: ["ReadWriteMany"], storageClassName: "local-path" },
      }),
    ],
    /^PersistentVolumeClaim shared needsChange.*ReadWriteMany/,
  ],
  "k3s's socket": [
    [mounting({ hostPath: { path: "/run/k3s/containerd/containerd.sock" } })],
    /needsChange \| it mounts \/run\/k3s/,
  ],
  "data in k3s's storage folder": [
    [mounting({ hostPath: { path: "/var/lib/rancher/k3s/storage/x" } })],
    /unchanged \| it mounts the hostPath/,
  ],
  "a system path": [[mounting({ hostPath: { path: "/var/log" } })], /^Deployment web unchanged$/],
  "a handler of k3s": [
    [web({ runtimeClassName: "nvidia" }), nvidia, k3sNode],
    /needsChange.*k3s's containerd provided/,
  ],
  "a handler of the host": [[web({ runtimeClassName: "nvidia" }), nvidia], /unchanged \| its RuntimeClass/],
  "a label that nodes lose": [
    [web({ nodeSelector: { "node.kubernetes.io/instance-type": "k3s" } }), k3sNode],
    /needsChange \| it selects nodes by node.kubernetes.io\/instance-type/,
  ],
  "a label that nodes keep": [
    [web({ nodeSelector: { "node-role.kubernetes.io/control-plane": "true" } }), k3sNode],
    /unchanged \| .*old node's name/,
  ],
  "a port of the control plane": [
    [web({}, { ports: [{ containerPort: 1, hostPort: 6443 }] })],
    /needsChange \| its hostPort 6443/,
  ],
  "a removed component": [
    [object("apps/v1 Deployment kube-system/coredns", { spec: controller(podSpec()) })],
    /replaced \| CoreDNS: /,
  ],
  "static pods": [
    [object("v1 Pod kube-system/etcd-n1", {}, mirror), object("v1 Pod kube-system/haproxy-n1", {}, mirror)],
    /^Pod haproxy-n1 needsChange/,
    /^Pod etcd-n1 replaced/,
  ],
  "a HelmChart": [[object("helm.cattle.io/v1 HelmChart kube-system/traefik")], /replaced \| helm-controller/],
  "upgrade plans": [
    ["rancher/k3s-upgrade", "ubuntu"].map((image) =>
      object(`upgrade.cattle.io/v1 Plan a/${image.split("/")[0]}`, { spec: { upgrade: { image } } }),
    ),
    /^Plan rancher replaced/,
  ],
  "a LoadBalancer Service": [
    [service({ type: "LoadBalancer", ports: [{ port: 80, nodePort: 30_080 }] })],
    /unchanged \| it gets the new nodes' addresses/,
  ],
  "one on the port of SSH": [
    [service({ type: "LoadBalancer", ports: [{ port: 22, nodePort: 30_022 }] })],
    /needsChange \| the nodes keep their port 22/,
  ],
  "an ignored annotation": [
    [service({}, { annotations: { "service.kubernetes.io/topology-mode": "Auto" } })],
    /needsChange \| The annotation/,
  ],
};

for (const [name, [sources, ...expected]] of Object.entries(cases)) {
  t.test(name, async (t) => {
    const verdicts = check(sources);
    t.equal(verdicts.length, expected.length, verdicts.join("\n"));
    t.match(verdicts, expected);
  });
}

t.test("a CronJob that ran in another zone than UTC needs one", async (t) => {
  const jobTemplate = { spec: { template: { spec: podSpec({ restartPolicy: "Never" }) } } };
  const status = { lastScheduleTime: "2027-01-04T02:00:00Z" };
  const verdict = (spec: object) =>
    check([object("batch/v1 CronJob a/c", { spec: { jobTemplate, ...spec }, status })]).join();
  t.match(verdict({ schedule: "0 3 * * *" }), /^CronJob c needsChange \| it last ran at 02:00 UTC/);
  t.match(verdict({ schedule: "0 2 * * *" }), /^CronJob c unchanged \| its schedule is in UTC/);
  t.equal(verdict({ schedule: "0 3 * * *", timeZone: "Europe/Berlin" }), "CronJob c unchanged");
  t.equal(verdict({ schedule: "*/5 * * * *" }), "CronJob c unchanged");
});

t.test("only a newer release of Kubernetes is reported", async (t) => {
  t.same(check([], "v1.31.4+k3s1"), []);
  t.match(check([], "v1.99.0"), [/^Cluster kubernetes needsChange \| it runs Kubernetes 1.99/]);
});
