// Three servers that hold many Secrets and ConfigMaps: their memory, and every operation whose time grows with the store.
// TRIARCH_LARGE_MB sets the stored size. 1900, just below the default quota, needs 10 GB of memory and 25 GB of disk.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { StatusJson } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { LargeData, largeKinds, largePath, ServerApi, residentMemory } from "./large-data.ts";
import { scratchCluster } from "./runbook.ts";

const storedBytes = Number(process.env["TRIARCH_LARGE_MB"] ?? 400) * 1e6;
/** Below 400 MB, buffers of a fixed size outweigh the data. */
const serverGrowthBytesMax = 1.5 * Math.max(storedBytes, 400e6);
const data = new LargeData(storedBytes);
/** The controller manager holds the name and owners of each object, and the scheduler nothing. */
const componentGrowthBytesMax = 40e6 + 2_000 * data.count;
/** These come from a snapshot, and the last 50 MB are written through the API. */
const seededCount = Math.max(0, data.count - new LargeData(50e6).count);
const timeoutMs = 600_000;

t.setTimeout(3_000_000);
const cluster = await scratchCluster(t, 24_800, 3);
const snapshot = cluster.file("large.db");
await cluster.up();
const idle = await residentMemory(cluster);

interface List {
  readonly metadata: { readonly continue?: string };
  readonly items: readonly { readonly metadata: { readonly name: string }; readonly data: { readonly v: string } }[];
}

interface LogLine {
  readonly time: string;
  readonly msg: string;
  readonly role?: string;
  readonly term?: number;
}

async function logOf(name: string): Promise<LogLine[]> {
  const lines = (await cluster.readText(`logs/${name}.log`)).split("\n");
  return lines.filter((line) => line.startsWith("{") && line.endsWith("}")).map((line) => JSON.parse(line) as LogLine);
}

function leaderOf({ members }: StatusJson): StatusJson["members"][number] | undefined {
  return members.find(({ role }) => role === "leader");
}

function healthy(): Promise<StatusJson> {
  return until("three voters", timeoutMs, async () => {
    const status = await cluster.status();
    const followers = status.members.filter(({ role }) => role === "follower");
    return leaderOf(status) !== undefined && followers.length === 2 ? status : undefined;
  });
}

/** Every server becomes ready, serves the last objects at once, and loads its caches. */
async function requireServing(t: Test): Promise<void> {
  for (const { name, apiUrl } of (await healthy()).members) {
    await using api = await ServerApi.connect(cluster, apiUrl);
    for (const index of [data.count - 2, data.count - 1]) {
      const path = `${largePath(data.kindOf(index))}/o${index}`;
      const object = await until(name, timeoutMs, () => api.get<List["items"][number]>(path));
      t.ok(object.data.v === data.valueOf(index), `${name} serves o${index}`);
    }
    await api.warm();
  }
}

/** A scheduler or controller manager may have become the leader since, so the idle leader is its measure. */
function idleBytesOf(name: string): number {
  const component = name.replace(/-\d+$/, "");
  return Math.max(...[...idle].filter(([other]) => other.startsWith(component)).map(([, { nowBytes }]) => nowBytes));
}

async function requireMemory(t: Test): Promise<void> {
  const growth = async () =>
    [...(await residentMemory(cluster))].map(([name, { nowBytes, peakBytes }]) => {
      const idleBytes = idleBytesOf(name);
      const bytesMax = /^m\d/.test(name) ? serverGrowthBytesMax : componentGrowthBytesMax;
      return { name, bytes: nowBytes - idleBytes, peakBytes: peakBytes - idleBytes, bytesMax };
    });
  // Garbage is collected when a process has become idle.
  const settled = await until("memory to settle", 60_000, async () => {
    const all = await growth();
    return all.every(({ bytes, bytesMax }) => bytes <= bytesMax) ? all : undefined;
  }).catch(growth);
  for (const { name, bytes, peakBytes, bytesMax } of settled) {
    t.ok(bytes <= bytesMax, `${name} grew by ${Math.round(bytes / 1e6)} MB, peak ${Math.round(peakBytes / 1e6)} MB`);
  }
}

/** Runs `work`, and checks how many elections and process restarts it caused. */
async function expecting(t: Test, expected: { elections: number; killed?: string }, work: () => Promise<unknown>) {
  const before = await healthy();
  await work();
  await requireServing(t);
  const after = await healthy();
  // A split vote raises the term again within one election, so the winners are counted.
  const logs = await Promise.all(after.members.map(({ name }) => logOf(name)));
  const won = logs.flat().filter(({ role, term = 0 }) => role === "leader" && term > (leaderOf(before)?.term ?? 0));
  t.equal(new Set(won.map(({ term }) => term)).size, expected.elections, "elections");
  const restartsBefore = new Map(before.processes.map(({ name, restarts }) => [name, restarts]));
  const restarted = after.processes.filter(({ name, restarts }) => restarts > (restartsBefore.get(name) ?? 0));
  t.same(
    restarted.map(({ name }) => name),
    expected.killed === undefined ? [] : [expected.killed],
    "restarted processes",
  );
}

/** Checks that a server's log has no long silence between `sinceMs` and the line that says it is serving. */
async function requireProgress(t: Test, name: string, sinceMs: number): Promise<void> {
  const lines = (await logOf(name)).filter(({ time }) => Date.parse(time) >= sinceMs);
  const untilServing = lines.slice(0, lines.findIndex(({ msg }) => msg === "serving the Kubernetes API") + 1);
  const timesMs = [sinceMs, ...untilServing.map(({ time }) => Date.parse(time))];
  const silenceMs = Math.max(...timesMs.slice(1).map((timeMs, i) => timeMs - (timesMs[i] ?? 0)));
  const messages = [...new Set(untilServing.map(({ msg }) => msg))].join("; ");
  t.ok(untilServing.length > 0 && silenceMs < 20_000, `${name} was silent for at most ${silenceMs} ms: ${messages}`);
}

async function triarch(t: Test, ...args: string[]): Promise<void> {
  const { exitCode, stderr } = await cluster.triarch(args, { timeoutMs });
  t.comment(stderr);
  t.equal(exitCode, 0, args.join(" "));
}

async function follower(): Promise<string> {
  return (await healthy()).members.find(({ role }) => role === "follower")?.name ?? "";
}

function step(name: string, run: (t: Test) => Promise<void>): void {
  void t.test(name, { timeout: 2 * timeoutMs }, run);
}

async function restore(t: Test): Promise<void> {
  await triarch(t, "down");
  await triarch(t, "snapshot", "restore", snapshot);
  await rm(snapshot);
  // The restored cluster counts its terms from the start.
  await Promise.all(["m1", "m2", "m3"].map((name) => rm(join(cluster.dataDir, "logs", `${name}.log`))));
  await triarch(t, "up", "--detach", "--no-system-packages");
}

step(`loading ${data.count} objects`, async (t) => {
  await data.writeSnapshot(snapshot, seededCount);
  await restore(t);
  await using api = await ServerApi.connect(cluster, leaderOf(await healthy())?.apiUrl ?? "");
  await expecting(t, { elections: 0 }, () => data.write(api, seededCount));
  await requireMemory(t);
});

step("a follower restarts", async (t) => {
  const [name, sinceMs] = [await follower(), Date.now()];
  await expecting(t, { elections: 0, killed: name }, () => cluster.kill(name));
  await requireProgress(t, name, sinceMs);
});

step("a member is replaced", async (t) => {
  const [name, sinceMs] = [await follower(), Date.now()];
  await expecting(t, { elections: 0 }, () => triarch(t, "member", "replace", name, "--delete-data"));
  await requireProgress(t, name, sinceMs);
});

step("a snapshot is saved", (t) => expecting(t, { elections: 0 }, () => triarch(t, "snapshot", "save", snapshot)));

step("the leader is killed", async (t) => {
  const name = leaderOf(await healthy())?.name ?? "";
  await expecting(t, { elections: 1, killed: name }, () => cluster.kill(name));
  await requireMemory(t);
});

step("the cluster is restored", async (t) => {
  await restore(t);
  await expecting(t, { elections: 0 }, () => Promise.resolve());
  await requireMemory(t);
  await using api = await ServerApi.connect(cluster, leaderOf(await healthy())?.apiUrl ?? "");
  let intact = 0;
  for (const kind of largeKinds) {
    let next: string | undefined = "";
    while (next !== undefined) {
      const page: List = await api.get(`${largePath(kind)}?labelSelector=large&limit=200&continue=${next}`);
      intact += page.items.filter((item) => item.data.v === data.valueOf(Number(item.metadata.name.slice(1)))).length;
      next = page.metadata.continue;
    }
  }
  t.equal(intact, data.count, "every object has its content");
});
