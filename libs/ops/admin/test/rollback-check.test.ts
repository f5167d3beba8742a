import t from "tap";
import { resourcesWithNewUses } from "@triarch/api";
import { ApiError, type KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { previousVersion } from "../src/lifecycle/previous-version.ts";
import { findRollbackObstacles } from "../src/lifecycle/rollback-check.ts";
import { releaseWarnings } from "../src/status/served-release.ts";

/** Serves one object on each page. A number is the status of a failure. */
function clientOf(objects: Readonly<Record<string, readonly object[] | number>>): KubeClient {
  const list = async ({ resource }: { resource: string }, { continue: next = "0" }: { continue?: string }) => {
    const all = objects[resource] ?? [];
    if (typeof all === "number") throw new ApiError(all, {});
    const end = Number(next) + 1;
    return { items: all.slice(end - 1, end), metadata: end < all.length ? { continue: String(end) } : {} };
  };
  return { list } as unknown as KubeClient;
}

const named = (name: string, rest: object) => ({ metadata: { name }, ...rest });
const spec = { volumes: [{ name: "v", projected: { sources: [{ podCertificate: { signerName: "a.b/c" } }] } }] };

t.test("the check names each object that needs the current release, and no other", async (t) => {
  const client = clientOf({
    pods: [
      named("plain", { spec: { volumes: [{ name: "v", emptyDir: {} }] }, status: { volumeHealth: [{ name: "v" }] } }),
      named("finished", { spec, status: { phase: "Succeeded" } }),
      { metadata: { namespace: "shop", name: "signed" }, spec },
      named("imported", { spec: { volumes: [{ name: "v", emptyDir: { mode: 448 } }] } }),
    ],
    replicasets: [{ metadata: { name: "old", ownerReferences: [{}] }, spec: { replicas: 0, template: { spec } } }],
    cronjobs: [named("nightly", { spec: { jobTemplate: { spec: { template: { spec } } } } })],
    horizontalpodautoscalers: [0, 1].map((minReplicas) => named(`min-${minReplicas}`, { spec: { minReplicas } })),
    csidrivers: [true, false].map((is) => named(`driver-${is}`, { spec: { preventPodSchedulingIfMissing: is } })),
    clustertrustbundles: [
      named("own", { spec: { signerName: "kubernetes.io/kube-apiserver-serving" } }),
      named("theirs", { spec: {} }),
    ],
    storageversionmigrations: [
      named("done", { status: { conditions: [{ type: "Succeeded", status: "True" }] } }),
      named("running", {}),
    ],
    devicetaintrules: 404,
  });
  const { kubernetes, obstacles, hiddenKinds } = await findRollbackObstacles(client, {
    triarch: "0.5.0",
    kubernetes: "1.36",
  });
  t.equal(kubernetes, "1.36");
  t.strictSame(hiddenKinds, ["DeviceTaintRule"]);
  t.strictSame(obstacles.map(({ namespace, name, fields }) => `${namespace}/${name} ${fields.join()}`).toSorted(), [
    "/driver-true spec.preventPodSchedulingIfMissing: true",
    "/imported spec.volumes[0].emptyDir.mode: 448",
    "/min-0 spec.minReplicas: 0",
    "/nightly spec.jobTemplate.spec.template.spec.volumes[0].projected.sources[0].podCertificate",
    "/running ",
    "/theirs ",
    "shop/signed spec.volumes[0].projected.sources[0].podCertificate",
  ]);
});

t.test("the check names each restriction that the previous version would ignore", async (t) => {
  const ranges = { "service.beta.kubernetes.io/load-balancer-source-ranges": "10.0.0.0/8" };
  const balancer = (name: string, metadata: object, more: object = {}) => ({
    metadata: { name, ...metadata },
    spec: { type: "LoadBalancer", ...more },
  });
  const client = clientOf({
    pods: [named("signed", { spec })],
    clusters: [named("cluster", { spec: { settings: { "anonymous-auth": "false", "traefik-image": "", zone: "a" } } })],
    nodepools: [named("pool", { status: { machines: [{ name: "a" }, { name: "b", keptFor: ["shop/data"] }] } })],
    ingresses: [
      named("plain", { spec: { ingressClassName: "traefik" } }),
      { metadata: { name: "hidden", labels: { "triarch.dev/nginx-restriction": "true" } } },
      named("nginx", { spec: { ingressClassName: "triarch-nginx" } }),
    ],
    services: [
      balancer("annotated", { annotations: ranges }),
      balancer("both", { annotations: ranges }, { loadBalancerSourceRanges: ["10.0.0.0/8"] }),
      balancer("pooled", { labels: { "svccontroller.k3s.cattle.io/lbpool": "inner" } }),
      balancer("internal", { annotations: ranges }, { type: "ClusterIP" }),
    ],
    nodes: [named("n1", {}), { metadata: { name: "n2", labels: { "svccontroller.k3s.cattle.io/enablelb": "true" } } }],
  });
  const { version, kubernetes, obstacles } = await findRollbackObstacles(client, previousVersion);
  t.strictSame([version, kubernetes], ["0.6.0", "1.37"]);
  t.strictSame(
    obstacles.map(({ kind, name, fields }) => `${kind} ${name} ${fields.join()}`),
    [
      "Cluster cluster spec.settings.anonymous-auth",
      "NodePool pool status.machines[1].keptFor",
      "Ingress hidden metadata.labels[triarch.dev/nginx-restriction]",
      "Ingress nginx spec.ingressClassName: triarch-nginx",
      "Service annotated metadata.annotations[service.beta.kubernetes.io/load-balancer-source-ranges]",
      "Service pooled metadata.labels[svccontroller.k3s.cattle.io/lbpool]",
      "Node n2 metadata.labels[svccontroller.k3s.cattle.io/enablelb]",
    ],
    "and not the pod, because both versions serve one Kubernetes release",
  );
});

t.test("the previous version is the minor version before this one", async (t) => {
  const minor = Number(systemPlatform.version.split(".")[1]);
  t.equal(previousVersion.triarch, `0.${minor - 1}.0`);
});

t.test("the check fails for what it cannot read, and needs no Secrets", async (t) => {
  await t.rejects(findRollbackObstacles(clientOf({ services: 403 }), previousVersion), /cannot list services/);
  t.notOk(resourcesWithNewUses().some(({ resource }) => resource === "secrets"));
});

t.test("status says what holds the release back", async (t) => {
  const report = { served: "1.36", implemented: "1.37", earlier: ["s2"], awaited: ["s3"] };
  t.match(releaseWarnings(report), [/serves Kubernetes 1.36 .* s2 runs an earlier .* `triarch member remove s3`/]);
  t.strictSame(releaseWarnings({ ...report, served: "1.37" }), []);
  t.strictSame(releaseWarnings(undefined), []);
});
