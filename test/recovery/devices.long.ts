// Devices on a whole cluster with hollow nodes: the forecast, a restore and a copy.
import { writeFile } from "node:fs/promises";
import t from "tap";
import type { Node, Pod, ResourceSlice } from "@triarch/apimachinery";
import type { Claim } from "@triarch/device-allocation";
import type { Forecast } from "@triarch/forecast";
import { TestCluster } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const timeout = 900_000;
const patienceMs = 180_000;
const apiVersion = "resource.k8s.io/v1";
const labels = { app: "model" };
const workload = [
  { apiVersion, kind: "DeviceClass", metadata: { name: "gpu" }, spec: {} },
  {
    apiVersion,
    kind: "ResourceClaimTemplate",
    metadata: { name: "gpu" },
    spec: { spec: { devices: { requests: [{ name: "gpu", exactly: { deviceClassName: "gpu" } }] } } },
  },
  {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "model" },
    spec: {
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          containers: [{ name: "c", image: "pause:1" }],
          resourceClaims: [{ name: "gpu", resourceClaimTemplateName: "gpu" }],
        },
      },
    },
  },
];

async function list<T>(cluster: TestCluster, resource: string): Promise<readonly T[]> {
  return (await cluster.get<{ items: T[] }>(resource)).items;
}

async function apply(cluster: TestCluster, items: readonly object[]): Promise<void> {
  await writeFile(cluster.file("objects.json"), JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  await cluster.mustKubectl(["apply", "-f", cluster.file("objects.json")]);
}

function publishDevice(cluster: TestCluster, nodeName: string): Promise<void> {
  const spec = {
    driver: "gpu.example.com",
    nodeName,
    pool: { name: nodeName, generation: 1, resourceSliceCount: 1 },
    devices: [{ name: "gpu" }],
  };
  return apply(cluster, [{ apiVersion, kind: "ResourceSlice", metadata: { name: nodeName }, spec }]);
}

/** Waits until this many pods run, each on the device of its own node, and no other device is allocated. */
function settled(cluster: TestCluster, count: number): Promise<boolean> {
  return until(`${count} pods with a device each`, patienceMs, async () => {
    const running = (await list<Pod>(cluster, "pods")).filter(({ status }) => status?.phase === "Running");
    const held = (await list<Claim>(cluster, "resourceclaims")).flatMap(({ status }) =>
      (status?.allocation?.devices?.results ?? []).map(
        ({ pool }) => `${pool} ${status?.reservedFor?.map(({ uid }) => uid).join()}`,
      ),
    );
    const wanted = running.map(({ metadata, spec }) => `${spec?.nodeName} ${metadata?.uid}`);
    const nodes = new Set(running.map(({ spec }) => spec?.nodeName));
    if (nodes.size === count && running.length === count && held.sort().join() === wanted.sort().join()) return true;
    throw new Error(`running: ${wanted.join()}; allocated: ${held.join()}`);
  });
}

t.setTimeout(timeout);
t.test(
  "a restore and a copy leave no device allocated twice or for ever",
  { timeout, skip: await needsKubectl() },
  async (t) => {
    const shape = { runtime: "hollow", masters: 1, workers: 2 } as const;
    const cluster = await TestCluster.create({ ...shape, basePort: 28_200 });
    const copy = await TestCluster.create({ ...shape, basePort: 28_400 });
    t.teardown(() => Promise.all([cluster.destroy(), copy.destroy()]));
    await cluster.up(["--no-example"]);
    const [first = "", second = ""] = (await list<Node>(cluster, "nodes")).map(({ metadata }) => metadata?.name ?? "");
    await publishDevice(cluster, first);
    await apply(cluster, workload);
    await settled(cluster, 1);
    const outcome = async () => {
      const { losses } = JSON.parse((await cluster.triarch(["forecast", "-o", "json"])).stdout) as Forecast;
      return losses.find(({ name }) => name === first)?.workloads.find(({ name }) => name === "model");
    };
    t.match(await outcome(), { outcome: "unplaceable", causes: [{ code: "noDevice" }] });
    await publishDevice(cluster, second);
    t.match(await outcome(), { outcome: "moves" });

    const snapshot = cluster.file("snapshot.db");
    await cluster.mustTriarch(["snapshot", "save", snapshot]);
    await cluster.mustKubectl(["delete", "pods", "--all"]);
    await cluster.mustKubectl(["scale", "deployment/model", "--replicas=2"]);
    await settled(cluster, 2);
    await cluster.mustTriarch(["down"]);
    await cluster.mustTriarch(["snapshot", "restore", snapshot]);
    await cluster.up(["--no-example"]);
    t.ok(await settled(cluster, 1), "the restored pod has its device, and the later pods have none");
    await cluster.mustKubectl(["delete", "pods", "--all"]);
    await cluster.mustKubectl(["scale", "deployment/model", "--replicas=3"]);
    t.ok(await settled(cluster, 2), "both devices can be allocated again");
    await cluster.mustTriarch(["down"]);

    await copy.mustTriarch([
      "snapshot",
      "restore",
      snapshot,
      "--copy",
      "--runtime",
      "hollow",
      "--base-port",
      "28400",
      "--masters",
      "1",
      "--workers",
      "2",
    ]);
    await copy.up(["--no-example"]);
    await copy.mustKubectl(["label", "namespace", "default", "triarch.dev/held-"]);
    t.same(await list<ResourceSlice>(copy, "resourceslices"), [], "the copy does not know the original's devices");
    await settled(copy, 0);
    await publishDevice(copy, second);
    t.ok(await settled(copy, 1), "its pod runs once the copy has a device");
  },
);
