// Pods with ResourceClaims bound per second, by triarch's scheduler and by kube-scheduler. Both run on triarch's servers
// and controllers, so only the scheduler differs. With a baseline, pods without claims beside that checkout instead.
// BENCH_NODES sets the number of nodes (200). Each has eight devices, and gets five pods.
import { resolve } from "node:path";
import type { DeviceClass, ResourceClaimTemplate, ResourceSlice } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { buildScheduler, startKubeScheduler } from "../../kubernetes/release/scheduler-program.ts";
import { type StartControlPlane, startTriarch, triarchOf } from "../controllers/control-planes.ts";
import { median, short, table } from "../figures.ts";
import { loadAverage } from "../processes.ts";
import { type Figures, MeasuredCluster } from "./measured-cluster.ts";
import { benchTemplate } from "./workloads.ts";

const driver = "gpu.example.com";
const devicesPerNode = 8;
const podsPerNode = 5;

const deviceClass: DeviceClass = {
  metadata: { name: "gpu" },
  spec: { selectors: [{ cel: { expression: `device.driver == "${driver}"` } }] },
};

/** Six of a node's devices match. */
const claimTemplate: ResourceClaimTemplate = {
  metadata: { namespace: "default", name: "gpu" },
  spec: {
    spec: {
      devices: {
        requests: [
          {
            name: "gpu",
            exactly: {
              deviceClassName: "gpu",
              selectors: [
                { cel: { expression: `device.capacity["${driver}"].memory.isGreaterThan(quantity("20Gi"))` } },
              ],
            },
          },
        ],
      },
    },
  },
};

const withKubeScheduler: StartControlPlane = async (resources) => {
  const plane = await startTriarch(resources, { withScheduler: false });
  return (
    plane && { ...plane, pids: { ...plane.pids, scheduler: [await startKubeScheduler(resources, plane.kubeconfig)] } }
  );
};

export async function benchDevices({
  rounds,
  baseline,
}: {
  readonly rounds: number;
  readonly baseline: string | undefined;
}): Promise<string> {
  const nodes = Number(process.env["BENCH_NODES"] ?? 200);
  if (!(nodes > 0 && nodes % 10 === 0)) throw new Error("BENCH_NODES must be a positive multiple of 10");
  const hasClaims = baseline === undefined;
  if (hasClaims) await buildScheduler();
  const ours = { start: startTriarch, rounds: [] as Figures[] };
  const theirs = { start: hasClaims ? withKubeScheduler : triarchOf(resolve(baseline)), rounds: [] as Figures[] };
  for (let round = 0; round < rounds; round++) {
    for (const side of round % 2 === 0 ? [ours, theirs] : [theirs, ours])
      side.rounds.push(await measure(side.start, nodes, hasClaims));
  }
  const rows = Object.keys(ours.rounds[0] ?? {}).map((name) => {
    const [own = [], peer = []] = [ours, theirs].map((side) => side.rounds.map((figures) => figures[name] ?? NaN));
    const ratios = own.map((value, round) => value / (peer[round] ?? NaN));
    const range = `${short(Math.min(...ratios))} to ${short(Math.max(...ratios))}`;
    return [name, short(median(own)), short(median(peer)), short(median(ratios)), range];
  });
  return table(["", "triarch", hasClaims ? "kube-scheduler" : "baseline", "ratio", "range of the ratio"], rows);
}

async function measure(start: StartControlPlane, nodes: number, hasClaims: boolean): Promise<Figures> {
  await using resources = new AsyncDisposableStack();
  const cluster = await MeasuredCluster.start(start, nodes, resources);
  if (cluster === undefined) throw new Error("the control plane did not start");
  const templateOf = (index: number) => {
    const { metadata, spec } = benchTemplate(index, false);
    return {
      metadata,
      spec: { ...spec, ...(hasClaims && { resourceClaims: [{ name: "gpu", resourceClaimTemplateName: "gpu" }] }) },
    };
  };
  if (hasClaims) {
    await cluster.create(resourceRefs.deviceClasses, [deviceClass]);
    await cluster.create(resourceRefs.resourceClaimTemplates, [claimTemplate]);
    await cluster.create(
      resourceRefs.resourceSlices,
      Array.from({ length: nodes }, (_, i) => sliceOf(`node-${i}`)),
    );
  }
  await cluster.deploy([templateOf(1)], 10);
  const figures = await cluster.deploy([templateOf(0)], podsPerNode * nodes);
  const memory = Object.entries(await cluster.memoryMiB()).map(
    ([name, value]) => [`${name} memory, MiB`, value] as const,
  );
  return { ...figures, ...Object.fromEntries(memory), "load average": await loadAverage() };
}

function sliceOf(nodeName: string): ResourceSlice {
  const devices = Array.from({ length: devicesPerNode }, (_, i) => ({
    name: `gpu-${i}`,
    attributes: { index: { int: i } },
    capacity: { memory: { value: i < 2 ? "16Gi" : "80Gi" } },
  }));
  return {
    metadata: { name: nodeName },
    spec: { driver, nodeName, pool: { name: nodeName, generation: 1, resourceSliceCount: 1 }, devices },
  };
}
