// What a standby costs a PostgreSQL, how far it is behind, and how long a drain stops the database.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { copyReportOf, holdingOf, localPathNode, type Node } from "@triarch/apimachinery";
import { until } from "../../../test/support/until.ts";
import type { VolumeBench } from "./volume-bench.ts";

type Note = (name: string, value: number) => void;

const patienceMs = 3_600_000;
const ticksPerSecond = 100;

/** @param seconds of each load. It should span several updates of the standby. */
export async function measureStandby(
  bench: VolumeBench,
  note: Note,
  { rounds, seconds, scale }: Readonly<Record<"rounds" | "seconds" | "scale", number>>,
): Promise<void> {
  const { cluster } = bench;
  const [plain, database] = [await bench.postgres("plain", scale), await bench.postgres("db", scale, "StatefulSet")];
  const lagMs = async (): Promise<number> => {
    const volume = await bench.volumeOf("db");
    const node = await cluster.get<Node>("node", holdingOf(volume)?.standby ?? "none");
    return Date.now() - (copyReportOf(node, volume)?.atMs ?? 0);
  };
  const awaitUpdate = async (): Promise<void> => {
    const sinceMs = Date.now();
    await until("an update", patienceMs, async () => (await lagMs()) < Date.now() - sinceMs || undefined, 2_000);
  };
  const pids = (await cluster.status()).processes.flatMap(({ name, pid }) => (/^m\d|kubelet$/.test(name) && pid) || []);
  /** With their children, which do the copying. */
  const cpuSeconds = (): number =>
    pids
      .flatMap((pid) => readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ").slice(11, 15))
      .reduce((sum, ticks) => sum + Number(ticks) / ticksPerSecond, 0);
  const coresDuring = async (work: Promise<unknown>): Promise<number> => {
    const [before, startedMs] = [cpuSeconds(), performance.now()];
    await work;
    return (cpuSeconds() - before) / ((performance.now() - startedMs) / 1_000);
  };
  /** Between the end of the database and the start of the next pod's container. */
  const gapMs = async (stop: () => Promise<unknown>): Promise<number> => {
    const count = database.times().length;
    await stop();
    await until("the next start", patienceMs, async () => database.times()[count + 1], 100);
    await database.ready();
    return database.times()[count + 1]! - database.times()[count]!;
  };

  await awaitUpdate();
  await awaitUpdate();
  let base = 0;
  const idleCores = await coresDuring(plain.load(8, seconds / 3).then((rate) => (base = rate)));
  note("cores of the kubelets and the API server, with an unchanged volume", idleCores);
  for (let round = 0; round < rounds; round++) {
    const load = database.load(8, seconds, 100);
    const isLoaded = { now: true };
    const cores = coresDuring(load).finally(() => (isLoaded.now = false));
    let worstMs = 0;
    for (; isLoaded.now; await sleep(2_000)) worstMs = Math.max(worstMs, await lagMs());
    note("cores beyond that, at 100 transactions a second", (await cores) - idleCores);
    note("the greatest lag, s", worstMs / 1_000);
    const holder = localPathNode(await bench.volumeOf("db")) ?? "";
    const rows = await database.sql("select count(*) from pgbench_history");
    const drain = ["drain", holder, "--pod-selector=app=db"];
    const drainMs = await gapMs(() => cluster.mustKubectl(drain, { timeoutMs: patienceMs }));
    await cluster.mustKubectl(["uncordon", holder]);
    if (rows !== (await database.sql("select count(*) from pgbench_history"))) throw new Error("rows are lost");
    const restartMs = await gapMs(() => cluster.mustKubectl(["delete", "pod", "db-0"]));
    note("a drain's downtime beyond that of a restart, s", (drainMs - restartMs) / 1_000);
  }
  note("speed at full load beside a plain directory", (await database.load(8, seconds)) / base);
}
