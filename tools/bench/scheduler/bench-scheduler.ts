// Pods per second from the creation of Deployments to their last binding, beside Kubernetes with its rate limits lifted.
// BENCH_NODES sets the number of nodes (1,000); each workload has three pods per node.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { seededRng, systemClock } from "@triarch/base";
import { type KubeClient, kubeClientFromFile, resourceRefs } from "@triarch/client";
import { createInformer, namespaceIndex } from "@triarch/informer";
import { startKubernetes } from "../controllers/control-planes.ts";
import { median, progress, short, table } from "../figures.ts";
import { freeBasePort, startMasters } from "../masters.ts";
import { cpuMs, residentBytes } from "../processes.ts";
import { measureDecisions } from "./decisions.ts";
import { benchNode, benchTemplate } from "./workloads.ts";

const namespace = "default";
const deadlineMs = 600_000;

type Figures = Record<string, number>;
type Start = (resources: AsyncDisposableStack) => Promise<{ kubeconfig: string; schedulerPid: number } | undefined>;

/** `only` is decisions, triarch or kubernetes. @throws Error if either side does not bind every pod */
export async function benchScheduler(options: {
  rounds: number;
  only: string | undefined;
  json: boolean;
}): Promise<string> {
  const nodes = Number(process.env["BENCH_NODES"] ?? 1_000);
  if (!(nodes > 0 && nodes % 10 === 0)) throw new Error("BENCH_NODES must be a positive multiple of 10");
  const runs = (part: string): boolean => (options.only ?? part) === part;
  if (!["decisions", "triarch", "kubernetes"].some(runs))
    throw new Error("--only must be decisions, triarch or kubernetes");
  const ours: Figures[] = [];
  const theirs: Figures[] = [];
  for (let round = 0; round < options.rounds; round++) {
    if (runs("triarch")) ours.push(await measure(startOurs, nodes));
    if (runs("kubernetes")) theirs.push(await measure(startPeer, nodes));
    if (runs("decisions")) ours.push(measureDecisions(nodes, false), measureDecisions(nodes, true));
  }
  const names = new Set([...ours, ...theirs].flatMap((figures) => Object.keys(figures)));
  const rows = [...names].map((name) => ({ name, triarch: medianOf(ours, name), kubernetes: medianOf(theirs, name) }));
  if (options.json) return JSON.stringify(rows);
  const cell = (value: number): string => (Number.isNaN(value) ? "" : short(value));
  return table(
    ["", "triarch", "Kubernetes", "ratio"],
    rows.map(({ name, triarch, kubernetes }) => [name, cell(triarch), cell(kubernetes), cell(triarch / kubernetes)]),
  );
}

function medianOf(rounds: readonly Figures[], name: string): number {
  const values = rounds.flatMap((figures) => figures[name] ?? []);
  return values.length === 0 ? NaN : median(values);
}

/** The standbys are stopped, so that the measured process is the leader. */
const startOurs: Start = async (resources) => {
  const masters = await startMasters(await freeBasePort([24_100, 24_400, 24_700]));
  resources.defer(() => masters.close());
  const processes = await masters.processes();
  for (const name of processes.keys())
    if (/^(scheduler|controller-manager)-[23]$/.test(name)) await masters.order("stop", name);
  return { kubeconfig: masters.kubeconfig, schedulerPid: processes.get("scheduler-1") ?? 0 };
};

const startPeer: Start = async (resources) => {
  const { kubeconfig } = (await startKubernetes(resources)) ?? {};
  if (kubeconfig === undefined) {
    progress("Kubernetes is not on the PATH: no comparison");
    return undefined;
  }
  const flags = ["--kube-api-qps=100000", "--kube-api-burst=100000", "--secure-port=0", "--leader-elect=false"];
  const scheduler = spawn("kube-scheduler", [`--kubeconfig=${kubeconfig}`, ...flags], { stdio: "ignore" });
  await once(scheduler, "spawn");
  const closed = once(scheduler, "close");
  resources.defer(async () => {
    scheduler.kill("SIGKILL");
    await closed;
  });
  return { kubeconfig, schedulerPid: scheduler.pid ?? 0 };
};

async function measure(start: Start, nodes: number): Promise<Figures> {
  await using resources = new AsyncDisposableStack();
  const plane = await start(resources);
  if (plane === undefined) return {};
  const common = { clock: systemClock, rng: seededRng(1) };
  const client = await kubeClientFromFile(plane.kubeconfig, { ...common, userAgent: "bench" });
  const stop = new AbortController();
  resources.defer(() => client.close());
  resources.defer(() => stop.abort());
  // An informer resumes a watch that the server closed for falling behind.
  const select = { namespace, fieldSelector: "spec.nodeName!=", metadataOnly: true };
  const boundPods = createInformer({ ...common, client, ref: resourceRefs.pods, select });
  await boundPods.start(stop.signal);
  const countBound = (): number => boundPods.lister.count(namespaceIndex, namespace);
  for (let first = 0; first < nodes; first += 10) {
    await Promise.all(Array.from({ length: 10 }, (_, i) => client.create(resourceRefs.nodes, benchNode(first + i))));
  }
  // A warm-up, which also waits for the controller manager and the scheduler to lead.
  await podsPerSecond(client, countBound, [benchTemplate(1, false)], 10);
  const cpuBeforeMs = await cpuMs(plane.schedulerPid);
  const templates = Array.from({ length: nodes / 10 }, (_, i) => benchTemplate(i, true));
  const replicas = Math.min(30, nodes);
  return {
    [`one Deployment of ${3 * nodes}, pods/s`]: await podsPerSecond(
      client,
      countBound,
      [benchTemplate(0, false)],
      3 * nodes,
    ),
    [`${templates.length} constrained Deployments of ${replicas}, pods/s`]: await podsPerSecond(
      client,
      countBound,
      templates,
      replicas,
    ),
    "scheduler CPU per pod, ms":
      ((await cpuMs(plane.schedulerPid)) - cpuBeforeMs) / (3 * nodes + templates.length * replicas),
    "scheduler memory, MiB": (await residentBytes(plane.schedulerPid)) / 2 ** 20,
  };
}

async function podsPerSecond(
  client: KubeClient,
  countBound: () => number,
  templates: readonly ReturnType<typeof benchTemplate>[],
  replicas: number,
): Promise<number> {
  const pods = templates.length * replicas;
  const wanted = countBound() + pods;
  const startedMs = performance.now();
  progress(`binding ${templates.length} x ${replicas} pods`);
  await Promise.all(
    templates.map((template) => {
      const matchLabels = template.metadata.labels;
      const metadata = { namespace, name: matchLabels?.["app"] ?? "" };
      return client.create(resourceRefs.deployments, {
        metadata,
        spec: { replicas, selector: { matchLabels }, template },
      });
    }),
  );
  while (countBound() < wanted) {
    if (performance.now() - startedMs > deadlineMs)
      throw new Error(`timed out with ${countBound()} of ${wanted} pods bound`);
    await delay(10);
  }
  return (pods * 1_000) / (performance.now() - startedMs);
}
