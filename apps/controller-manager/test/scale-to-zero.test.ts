// An autoscaler with `minReplicas: 0`, and the generations in its status.
import t from "tap";
import type { Deployment, HorizontalPodAutoscaler } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient, type KubeObject } from "@triarch/client";
import { withVirtualCluster } from "./support/virtual-cluster.ts";

const { horizontalPodAutoscalers: ref, deployments } = resourceRefs;
const key = { namespace: "default", name: "worker" };
let load = 0;
let dropsGenerations = true;
let statusWrites = 0;

/** Stands in for the external metrics API, and for an API server that presents 1.36. */
function wrapClient(client: KubeClient): KubeClient {
  const metrics = () => ({ statusCode: 200, headers: {}, body: Buffer.from(`{"items":[{"value":"${load}"}]}`) });
  return {
    ...client,
    raw: (request) => (request.path.includes("external.metrics") ? Promise.resolve(metrics()) : client.raw(request)),
    update: (target, object, options) => {
      if (target.resource !== ref.resource) return client.update(target, object, options);
      statusWrites += 1;
      const { status } = object as KubeObject & Pick<HorizontalPodAutoscaler, "status">;
      const conditions = status?.conditions?.map(({ observedGeneration: _dropped, ...condition }) => condition);
      return client.update(
        target,
        dropsGenerations ? { ...object, status: { ...status, conditions } } : object,
        options,
      );
    },
  };
}

t.setTimeout(120_000);
const controllerOptions = { autoscalerDownscaleStabilizationMs: 1_000 };
await withVirtualCluster({ wrapClient, controllerOptions }, async ({ client, time, changeLeader }) => {
  const scaleTo = (replicas: number) => client.patch(deployments, key, { spec: { replicas } }, { type: "merge" });
  const status = async () => (await client.get<HorizontalPodAutoscaler>(ref, key)).status;
  const after = async (ms: number) => {
    await time.sleep(ms);
    const condition = (await status())?.conditions?.find(({ type }) => type === "ScaledToZero");
    return [(await client.get<Deployment>(deployments, key)).spec?.replicas, condition?.status];
  };
  const labels = { app: "worker" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "c", image: "img:1" }] } };
  await client.create(deployments, { metadata: key, spec: { selector: { matchLabels: labels }, template } });
  const external = { metric: { name: "queue" }, target: { type: "AverageValue", averageValue: "5" } };
  const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: key.name };
  const spec = { scaleTargetRef, minReplicas: 0, maxReplicas: 9, metrics: [{ type: "External", external }] };
  await client.create(ref, { metadata: key, spec });

  t.same(await after(50_000), [0, "True"], "an idle workload is stopped");
  statusWrites = 0;
  await time.sleep(50_000);
  t.equal(statusWrites, 0, "dropped fields cause no writes");
  dropsGenerations = false;
  await changeLeader();
  load = 12;
  t.same(await after(20_000), [3, "False"], "any leader starts it again");
  await scaleTo(0);
  t.same(await after(50_000), [0, "False"], "a workload that a user has stopped stays stopped");
  load = 0;
  await scaleTo(1);
  t.same(await after(50_000), [0, "True"]);
  await client.patch(ref, key, { spec: { minReplicas: 2 } }, { type: "merge" });
  t.same(await after(1_000), [2, "False"], "a higher minimum applies at once");
  await time.sleep(20_000);
  const { observedGeneration, conditions } = (await status()) ?? {};
  t.same([observedGeneration, ...(conditions ?? []).map((condition) => condition.observedGeneration)], [2, 2, 2, 2, 2]);
});
