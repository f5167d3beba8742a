// How fast controllers turn workloads into pods and collect them again, beside kube-controller-manager. No pod is scheduled.
// BENCH_PODS sets the size of the Deployment (3,000); the other workloads have a third of that.
import { setTimeout as delay } from "node:timers/promises";
import { seededRng, systemClock } from "@triarch/base";
import {
  createInformer,
  type KubeClient,
  kubeClientFromFile,
  namespaceIndex,
  type ResourceRef,
  resourceRefs,
} from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { median, progress, short, table } from "../figures.ts";
import { measuresOf, type Outcome } from "../outcome.ts";
import { cpuMs, loadAverage, residentBytes } from "../processes.ts";
import { kubernetesPrograms, startKubernetes, startTriarch, type ControlPlane } from "./control-planes.ts";

const namespace = "default";
const deadlineMs = 300_000;
const { deployments, statefulSets, daemonSets, jobs } = resourceRefs;

type Figures = Record<string, number>;

/** @throws Error if either side does not finish a workload */
export async function benchControllers(options: { readonly rounds: number; readonly json: boolean }): Promise<Outcome> {
  const size = Number(process.env["BENCH_PODS"] ?? 3_000);
  if (!Number.isInteger(size) || size < 3) throw new Error("BENCH_PODS must be an integer of at least 3");
  const ours: Figures[] = [];
  const theirs: Figures[] = [];
  for (let round = 0; round < options.rounds; round++) {
    for (const [start, results] of [
      [startTriarch, ours],
      [startKubernetes, theirs],
    ] as const) {
      await using resources = new AsyncDisposableStack();
      const plane = await start(resources, { withScheduler: false });
      if (plane === undefined) progress("Kubernetes is not on the PATH: no comparison");
      else results.push(await measure(plane, size, resources));
    }
  }
  const medianOf = (results: Figures[], name: string): number | undefined =>
    results.length === 0 ? undefined : median(results.map((figures) => figures[name] ?? 0));
  const rows = Object.keys(ours[0] ?? {}).map((name) => ({
    name,
    triarch: medianOf(ours, name) ?? 0,
    kubernetes: medianOf(theirs, name),
  }));
  const text = table(
    ["", "triarch", "Kubernetes", "ratio"],
    rows.map(({ name, triarch, kubernetes }) => [
      name,
      short(triarch),
      ...(kubernetes === undefined ? [] : [short(kubernetes), short(triarch / kubernetes)]),
    ]),
  );
  return {
    text: options.json ? JSON.stringify(rows) : text,
    measures: measuresOf(ours, theirs),
    peers: theirs.length === 0 ? [] : kubernetesPrograms({ withScheduler: false }),
  };
}

async function measure(
  { kubeconfig, pids }: ControlPlane,
  size: number,
  resources: AsyncDisposableStack,
): Promise<Figures> {
  const [clock, rng, stop] = [systemClock, seededRng(1), new AbortController()];
  const client = await kubeClientFromFile(kubeconfig, { clock, rng, userAgent: "bench" }, { platform });
  resources.defer(() => client.close());
  resources.defer(() => stop.abort());
  // An informer resumes a watch that the server closed for falling behind.
  const pods = createInformer(
    {
      client,
      clock,
      rng,
      ref: resourceRefs.pods,
      select: { namespace, metadataOnly: true },
    },
    { platform },
  );
  await pods.start(stop.signal);
  const podsPerSecond = async (change: number, act: () => Promise<unknown>): Promise<number> => {
    const count = (): number => pods.lister.count(namespaceIndex, namespace);
    const [wanted, startedMs] = [count() + change, performance.now()];
    progress(`from ${count()} to ${wanted} pods`);
    await act();
    while (count() !== wanted) {
      if (performance.now() - startedMs > deadlineMs) throw new Error(`timed out at ${count()} of ${wanted} pods`);
      await delay(10);
    }
    return (Math.abs(change) * 1_000) / (performance.now() - startedMs);
  };
  await podsPerSecond(1, () => create(client, deployments, "warm-up", {}));
  await podsPerSecond(-1, () => client.delete(deployments, { namespace, name: "warm-up" }));

  const [managerPid = 0] = pids["controller manager"];
  const third = Math.floor(size / 3);
  const cpuBeforeMs = await cpuMs(managerPid);
  const figures: Figures = {};
  figures[`Deployment of ${size}, pods/s`] = await podsPerSecond(size, () =>
    create(client, deployments, "web", { replicas: size }),
  );
  figures[`StatefulSet of ${third}, pods/s`] = await podsPerSecond(third, () =>
    create(client, statefulSets, "db", { replicas: third, podManagementPolicy: "Parallel" }),
  );
  figures[`Job of ${third}, pods/s`] = await podsPerSecond(third, () =>
    create(client, jobs, "work", {
      parallelism: third,
      completions: third,
      completionMode: "Indexed",
      manualSelector: true,
    }),
  );
  figures["manager CPU per pod, ms"] = ((await cpuMs(managerPid)) - cpuBeforeMs) / (size + 2 * third);
  figures[`manager memory at ${size + 2 * third} pods, MiB`] = (await residentBytes(managerPid)) / 2 ** 20;
  figures["garbage collection, pods/s"] = await podsPerSecond(-third, () =>
    client.delete(statefulSets, { namespace, name: "db" }),
  );
  // The most nodes that fit the default pod CIDR.
  const nodes = Math.min(250, third);
  for (let i = 0; i < nodes; i++) await client.create(resourceRefs.nodes, { metadata: { name: `node-${i}` } });
  figures[`DaemonSet on ${nodes} nodes, pods/s`] = await podsPerSecond(nodes, () =>
    create(client, daemonSets, "agent", {}),
  );
  figures["load average"] = await loadAverage();
  return figures;
}

function create(client: KubeClient, ref: ResourceRef, name: string, fields: object): Promise<unknown> {
  const labels = { app: name };
  const spec = {
    containers: [{ name: "c", image: "pause:1" }],
    tolerations: [{ operator: "Exists" }],
    restartPolicy: ref === jobs ? "Never" : "Always",
  };
  return client.create(ref, {
    metadata: { namespace, name },
    spec: { ...fields, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}
