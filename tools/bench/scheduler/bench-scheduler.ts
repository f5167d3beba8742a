// Pods per second from the creation of Deployments to their last binding, beside Kubernetes with its rate limits lifted.
// BENCH_NODES sets the number of nodes (1,000); each workload has three pods per node.
import {
  kubernetesPrograms,
  startKubernetes,
  startTriarch,
  type StartControlPlane,
} from "../controllers/control-planes.ts";
import { median, progress, short, table } from "../figures.ts";
import { measuresOf, type Outcome } from "../outcome.ts";
import { loadAverage } from "../processes.ts";
import { MeasuredCluster, type Figures } from "./measured-cluster.ts";
import { benchTemplate } from "./workloads.ts";

const parts = ["triarch", "kubernetes"];

/** `only` selects some of `parts`, separated by commas. @throws Error if either side does not bind every pod */
export async function benchScheduler(options: {
  rounds: number;
  only: string | undefined;
  json: boolean;
}): Promise<Outcome> {
  const nodes = Number(process.env["BENCH_NODES"] ?? 1_000);
  if (!(nodes > 0 && nodes % 10 === 0)) throw new Error("BENCH_NODES must be a positive multiple of 10");
  const chosen = options.only?.split(",") ?? parts;
  if (chosen.some((part) => !parts.includes(part))) throw new Error(`--only must be among: ${parts.join(", ")}`);
  const runs = (part: string): boolean => chosen.includes(part);
  const ours: Figures[] = [];
  const theirs: Figures[] = [];
  for (let round = 0; round < options.rounds; round++) {
    if (runs("triarch")) ours.push(await measureWorkloads(startTriarch, nodes));
    if (runs("kubernetes")) theirs.push(await measureWorkloads(startKubernetes, nodes));
  }
  const names = new Set([...ours, ...theirs].flatMap((figures) => Object.keys(figures)));
  const rows = [...names].map((name) => ({ name, triarch: medianOf(ours, name), kubernetes: medianOf(theirs, name) }));
  const cell = (value: number): string => (Number.isNaN(value) ? "" : short(value));
  const text = table(
    ["", "triarch", "Kubernetes", "ratio"],
    rows.map(({ name, triarch, kubernetes }) => [name, cell(triarch), cell(kubernetes), cell(triarch / kubernetes)]),
  );
  const hasPeer = theirs.some((figures) => Object.keys(figures).length > 0);
  return {
    text: options.json ? JSON.stringify(rows) : text,
    measures: measuresOf(ours, theirs),
    peers: hasPeer ? kubernetesPrograms({ withScheduler: true }) : [],
  };
}

function medianOf(rounds: readonly Figures[], name: string): number {
  const values = rounds.flatMap((figures) => figures[name] ?? []);
  return values.length === 0 ? NaN : median(values);
}

async function measureWorkloads(start: StartControlPlane, nodes: number): Promise<Figures> {
  await using resources = new AsyncDisposableStack();
  const cluster = await MeasuredCluster.start(start, nodes, resources);
  if (cluster === undefined) {
    progress("Kubernetes is not on the PATH: no comparison");
    return {};
  }
  const templates = Array.from({ length: nodes / 10 }, (_, i) => benchTemplate(i, true));
  const replicas = Math.min(30, nodes);
  const plain = await cluster.deploy([benchTemplate(0, false)], 3 * nodes);
  const constrained = await cluster.deploy(templates, replicas);
  return {
    ...named(`one Deployment of ${3 * nodes}`, plain),
    ...named(`${templates.length} constrained Deployments of ${replicas}`, constrained),
    ...named("memory, MiB", await cluster.memoryMiB()),
    "load average": await loadAverage(),
  };
}

function named(prefix: string, figures: Figures): Figures {
  return Object.fromEntries(Object.entries(figures).map(([name, value]) => [`${prefix}: ${name}`, value]));
}
