// What the recordings do not cover: local-path and ephemeral volumes, and autoscaling on each type of metric.
import t from "tap";
import type {
  Deployment,
  HorizontalPodAutoscaler,
  PersistentVolume,
  PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { nameOf } from "@triarch/reconcile";
import { bindingRef } from "../src/controllers/rancher-provisioner.ts";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const namespace = "default";
const containers = [{ name: "c", image: "img:1", resources: { requests: { memory: "100" } } }];
const { persistentVolumeClaims: claimRef, horizontalPodAutoscalers: autoscalerRef } = resourceRefs;

/** Stands in for the metrics APIs: a load of 300, shared by the selected pods. */
function withMetrics(client: KubeClient): KubeClient {
  const raw: KubeClient["raw"] = async (request) => {
    const { pathname, searchParams } = new URL(request.path, "http://localhost");
    if (!pathname.includes("metrics.k8s.io")) return client.raw(request);
    const { items: pods } = await client.list(resourceRefs.pods, {
      namespace,
      labelSelector: searchParams.get("labelSelector") ?? "",
    });
    const value = String(300 / pods.length);
    const items = {
      "/apis/metrics.k8s.io/v1beta1/namespaces/default/pods": pods.map(({ metadata }) => ({
        metadata,
        timestamp: metadata?.creationTimestamp,
        window: "10s",
        containers: [{ name: "c", usage: { memory: value } }],
      })),
      "/apis/custom.metrics.k8s.io/v1beta1/namespaces/default/pods/*/load": pods.map(({ metadata }) => ({
        describedObject: metadata,
        value,
      })),
      "/apis/custom.metrics.k8s.io/v1beta2/namespaces/default/services/front/load": [{ value: "300" }],
      "/apis/external.metrics.k8s.io/v1beta1/namespaces/default/load": [{ value: "100" }, { value: "200" }],
    }[pathname];
    return { statusCode: items === undefined ? 404 : 200, headers: {}, body: Buffer.from(JSON.stringify({ items })) };
  };
  return { ...client, raw };
}

t.setTimeout(120_000);
const options = { prepare: preparePictures, wrapClient: withMetrics, controllerOptions: { defaultStorageClass: true } };
await withVirtualCluster(options, async ({ client, informers, until, time }) => {
  await time.sleep(1_000);

  await t.test("an ephemeral volume is provisioned on the selected node, and deleted after its data", async (t) => {
    const claim = () => informers.get<PersistentVolumeClaim>(claimRef).lister.get("default/p-data");
    const volume = () => informers.get<PersistentVolume>(resourceRefs.persistentVolumes).lister.list()[0];
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    await until(() => informers.get(resourceRefs.serviceAccounts).lister.get("default/default") !== undefined);
    await client.create(resourceRefs.pods, {
      metadata: { namespace, name: "p" },
      spec: { containers, volumes: [{ name: "data", ephemeral: { volumeClaimTemplate: { spec } } }] },
    });
    await until(() => claim()?.spec?.storageClassName === "local-path");
    await time.sleep(1_000);
    t.equal(volume(), undefined, "waits for the scheduler");
    await client.patch(
      claimRef,
      { namespace, name: "p-data" },
      { metadata: { annotations: { "volume.kubernetes.io/selected-node": "n2" } } },
      { type: "merge" },
    );
    await until(() => claim()?.status?.phase === "Bound");
    await until(() => claim()?.status?.conditions?.[0]?.reason === "PodUsingPVC");
    t.same(volume()?.spec?.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.values, ["n2"]);
    const { local, hostPath } = volume()?.spec ?? {};
    t.same([local?.path, hostPath], [`/var/lib/triarch/local-path/${nameOf(volume() ?? {})}`, undefined]);
    await client.delete(resourceRefs.pods, { namespace, name: "p" });
    await until(() => claim() === undefined);
    await time.sleep(1_000);
    t.equal(volume()?.status?.phase, "Released", "waits for the kubelet");
    await client.patch(
      resourceRefs.nodes,
      { name: "n2" },
      { metadata: { annotations: { "triarch.dev/reclaimed-volumes": nameOf(volume() ?? {}) } } },
      { type: "merge" },
    );
    await until(() => volume() === undefined);
  });

  await t.test("a class of k3s is served in its folder, unless Rancher's provisioner is installed", async (t) => {
    const pathOf = (claim: string) =>
      informers
        .get<PersistentVolume>(resourceRefs.persistentVolumes)
        .lister.list()
        .find(({ spec }) => spec?.claimRef?.name === claim)?.spec?.local?.path;
    const request = async (name: string, storageClassName = "k3s"): Promise<void> => {
      await client.create(claimRef, {
        metadata: { namespace, name, annotations: { "volume.kubernetes.io/selected-node": "n2" } },
        spec: { storageClassName, accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      });
      await time.sleep(2_000);
    };
    await client.create(resourceRefs.storageClasses, {
      metadata: { name: "k3s" },
      provisioner: "rancher.io/local-path",
      volumeBindingMode: "WaitForFirstConsumer",
      parameters: { nodePath: "/ssd/" },
    });
    const [metadata, labels] = [{ namespace, name: "rancher" }, { app: "rancher" }];
    const template = {
      metadata: { labels },
      spec: { containers: [{ name: "c", image: "rancher/local-path-provisioner:v1" }] },
    };
    await client.create(resourceRefs.deployments, {
      metadata,
      spec: { replicas: 0, selector: { matchLabels: labels }, template },
    });
    await request("first");
    t.equal(pathOf("first"), undefined, "an earlier kubelet would use another folder");
    const annotations = {
      "triarch.dev/restored-volumes": "all,subfolder=s",
      "triarch.dev/local-storage-path": "/host",
    };
    await client.patch(resourceRefs.nodes, { name: "n2" }, { metadata: { annotations } }, { type: "merge" });
    await until(() => pathOf("first") !== undefined);
    t.match(pathOf("first"), /^\/ssd\/s\/pvc-/, "a tenant's Deployment does not count");

    await client.create(bindingRef, {
      metadata: { name: "rancher" },
      roleRef: { apiGroup: bindingRef.group, kind: "ClusterRole", name: "view" },
      subjects: [{ kind: "ServiceAccount", namespace, name: "default" }],
    });
    await request("second");
    await request("ours", "local-path");
    t.equal(pathOf("second"), undefined);
    const { status } = await client.get<PersistentVolumeClaim>(claimRef, { namespace, name: "ours" });
    t.has(status?.conditions, [{ type: "Unused", status: "True" }]);
    t.match(pathOf("ours"), /^\/host\/s\/pvc-/);
    await client.delete(resourceRefs.deployments, metadata);
    await until(() => pathOf("second") !== undefined);
  });

  await t.test("every type of metric scales its Deployment", async (t) => {
    const load = { metric: { name: "load" }, target: { type: "AverageValue", averageValue: "100" } };
    const memory = { name: "memory", target: { type: "Utilization", averageUtilization: 100 } };
    const metrics = [
      { type: "Resource", resource: memory },
      { type: "ContainerResource", containerResource: { ...memory, container: "c" } },
      { type: "Pods", pods: load },
      { type: "Object", object: { ...load, describedObject: { apiVersion: "v1", kind: "Service", name: "front" } } },
      { type: "External", external: load },
    ];
    for (const metric of metrics) {
      const name = metric.type.toLowerCase();
      const [metadata, labels] = [{ namespace, name }, { app: name }];
      await client.create(resourceRefs.deployments, {
        metadata,
        spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
      });
      await client.create(autoscalerRef, {
        metadata,
        spec: {
          scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name },
          maxReplicas: 9,
          metrics: [metric],
        },
      });
    }
    await time.sleep(50_000);
    for (const { type } of metrics) {
      const key = { namespace, name: type.toLowerCase() };
      t.equal((await client.get<Deployment>(resourceRefs.deployments, key)).status?.readyReplicas, 3, type);
      const { status } = await client.get<HorizontalPodAutoscaler>(autoscalerRef, key);
      t.same(
        status?.conditions?.map(({ reason }) => reason),
        ["ReadyForNewScale", "ValidMetricFound", "DesiredWithinRange", "NotScaledToZero"],
      );
      t.match(JSON.stringify(status?.currentMetrics), '"averageValue":"100"');
    }
  });
});
