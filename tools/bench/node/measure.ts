// Runs inside the node's network namespace, and prints its figures as JSON. Usage: measure.ts ROUNDS
import { mkdtemp, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { localImage, removeMountedTree, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { idle, namespace, podsOn } from "../../../apps/kubelet/test/support/pods.ts";
import {
  newNetworkNamespace,
  removeContainers,
  sessionContainerd,
} from "../../../apps/kubelet/test/support/session.ts";
import { isReady, startTestNode, type TestNode } from "../../../apps/kubelet/test/support/test-node.ts";
import { median, progress } from "../figures.ts";

type Round = Readonly<Record<"podMs" | "criPodMs" | "bothMs" | "singleMs", number>>;

/** The times are the medians of `rounds`. */
export interface NodeFigures extends Round {
  readonly idlePercent: number;
  readonly rounds: readonly Round[];
}

const idlePods = 50;
/** One full cycle of the kubelet's periodic work. */
const idleSeconds = 60;
const ticksPerSecond = 100;

const node = await startTestNode("docker", "10.99.7.0/24");
const resources = new AsyncDisposableStack();

/** A second node on containerd. Its runtime and its pods are in another network namespace. */
async function startCriNode(): Promise<TestNode> {
  const folder = await mkdtemp(join(tmpdir(), "bench-containerd-"));
  resources.defer(() => removeMountedTree(folder, { platform }));
  const enter = await newNetworkNamespace(resources);
  const endpoint = await sessionContainerd({ folder, enter, clusterId: node.clusterId }, resources);
  const criNode = await startTestNode("cri", "10.99.8.0/24", [`--container-runtime-endpoint=${endpoint}`]);
  resources.defer(() => criNode.close());
  return criNode;
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAtMs = performance.now();
  await work();
  return performance.now() - startedAtMs;
}

async function startPod(on: TestNode, name: string): Promise<void> {
  const resourceVersion = (await podsOn(on).create(name, idle)).metadata?.resourceVersion ?? "";
  const select = { namespace, fieldSelector: `metadata.name=${name}`, resourceVersion, timeoutSeconds: 120 };
  for await (const event of on.client.watch<Pod>(resourceRefs.pods, select)) {
    if (event.type === "MODIFIED" && isReady(event.object)) return;
  }
  throw new Error(`pod ${name} did not become ready`);
}

async function dockerRun(...options: readonly string[]): Promise<string> {
  const label = `--label=triarch.dev/cluster=${node.clusterId}-peer`;
  return (
    await runCommand("docker", ["run", "--detach", label, ...options, localImage, "sh", "-c", idle], { platform })
  ).trim();
}

/** User and system time of the kubelet and of the programs that it ran. */
async function cpuSeconds(): Promise<number> {
  const stat = await readFile(`/proc/${node.kubeletPid()}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / ticksPerSecond;
}

try {
  const rounds: Round[] = [];
  const criNode = await startCriNode();
  for (const on of [node, criNode]) await startPod(on, "warm-up");
  while (rounds.length < Math.min(Number(process.argv[2]), idlePods - 1)) {
    rounds.push({
      podMs: await timed(() => startPod(node, `timed-${rounds.length}`)),
      criPodMs: await timed(() => startPod(criNode, `timed-${rounds.length}`)),
      bothMs: await timed(async () => dockerRun(`--network=container:${await dockerRun()}`)),
      singleMs: await timed(() => dockerRun()),
    });
  }
  await resources.disposeAsync();
  await removeContainers(`${node.clusterId}-peer`);
  progress(`starting ${idlePods} pods, then waiting ${idleSeconds} s`);
  for (let count = rounds.length + 1; count < idlePods; count++) await startPod(node, `idle-${count}`);
  const before = await cpuSeconds();
  await delay(idleSeconds * 1000);
  const of = (key: keyof Round): number => median(rounds.map((round) => round[key]));
  const idlePercent = (((await cpuSeconds()) - before) / idleSeconds) * 100;
  const figures: NodeFigures = {
    podMs: of("podMs"),
    criPodMs: of("criPodMs"),
    bothMs: of("bothMs"),
    singleMs: of("singleMs"),
    idlePercent,
    rounds,
  };
  console.log(JSON.stringify(figures));
} finally {
  await resources.disposeAsync();
  await node.close();
  for (const suffix of ["", "-peer"]) await removeContainers(`${node.clusterId}${suffix}`);
}
