// A new template reaches the controllers before the news that the old pods are ready.
import t from "tap";
import { isReady, type Pod } from "@triarch/apimachinery";
import {
  type KubeClient,
  type KubeObject,
  namespaceIndex,
  type ResourceRef,
  resourceRefs,
  type WatchOptions,
} from "@triarch/client";
import { isActive } from "@triarch/reconcile";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const { daemonSets, deployments, statefulSets } = resourceRefs;
const surge = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
const workloads = [
  { name: "in-place", ref: daemonSets, spec: {}, readyMin: 2, activeMax: 3 },
  { name: "surge", ref: daemonSets, spec: { updateStrategy: surge }, readyMin: 3, activeMax: 4 },
  { name: "deployment", ref: deployments, spec: { replicas: 3, strategy: surge }, readyMin: 3, activeMax: 4 },
  {
    name: "stateful",
    ref: statefulSets,
    spec: { replicas: 3, podManagementPolicy: "Parallel" },
    readyMin: 2,
    activeMax: 3,
  },
];
const template = (image: string) => ({
  metadata: { labels: { app: "a" } },
  spec: { containers: [{ name: "c", image }] },
});

let readiness = Promise.withResolvers<void>();

function wrapClient(client: KubeClient): KubeClient {
  return {
    ...client,
    async *watch<T extends KubeObject>(ref: ResourceRef, options: WatchOptions) {
      for await (const event of client.watch<T>(ref, options)) {
        if (ref.resource === "pods" && isReady(event.object as Pod)) await readiness.promise;
        yield event;
      }
    },
  };
}

t.setTimeout(170_000);
await withVirtualCluster({ wrapClient }, async ({ client, informers, time, until }) => {
  const informer = informers.get<Pod>(resourceRefs.pods);
  for (const { name, ref, spec, readyMin, activeMax } of workloads) {
    const key = { namespace: name, name };
    const active = () => informer.lister.byIndex(namespaceIndex, name).filter(isActive);
    const runs = (image: string) =>
      active().length === 3 && active().every((pod) => isReady(pod) && pod.spec?.containers[0]?.image === image);
    await client.create(resourceRefs.namespaces, { metadata: { name } });
    await time.sleep(1_000);
    readiness = Promise.withResolvers();
    const selector = { matchLabels: { app: "a" } };
    await client.create(ref, { metadata: key, spec: { ...spec, selector, template: template("img:1") } });
    await until(() => runs("img:1"));

    const seen = { readyMin: 3, activeMax: 3 };
    informer.onChange(() => {
      seen.readyMin = Math.min(seen.readyMin, active().filter(isReady).length);
      seen.activeMax = Math.max(seen.activeMax, active().length);
    });
    await client.patch(ref, key, { spec: { template: template("img:2") } }, { type: "strategic" });
    await time.sleep(2_000);
    readiness.resolve();
    await until(() => runs("img:2"));
    t.strictSame(seen, { readyMin, activeMax }, name);
  }
});
