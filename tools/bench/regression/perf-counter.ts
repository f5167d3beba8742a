// Counts an event of `perf stat` in running processes, and in the threads and children that they start.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";

/** @returns a function that stops counting. Its result is undefined if the event could not be counted */
export async function startCounter(event: string, pids: readonly number[]): Promise<() => Promise<number | undefined>> {
  // perf counts while the command runs, which is from its first output until its input is closed.
  const perf = spawn("perf", ["stat", "-x,", "-e", event, "-p", pids.join(), "--", "sh", "-c", "echo; exec cat"]);
  await once(perf, "spawn");
  const report = text(perf.stderr);
  await Promise.race([once(perf.stdout, "data"), report]);
  return async () => {
    perf.stdin.destroy();
    return parseCount(await report);
  };
}

/** Most virtual machines have no hardware counters. */
export async function canCount(event: string): Promise<boolean> {
  const stop = await startCounter(event, [process.pid]).catch(() => undefined);
  return (await stop?.()) !== undefined;
}

/** A hybrid CPU has a line for each kind of core. perf scales each to the whole time, which the fifth field undoes. */
export function parseCount(report: string): number | undefined {
  const lines = report.split("\n").filter((line) => /^[\d.]+,/.test(line));
  const counts = lines.map((line) => {
    const [count, , , , runningPercent] = line.split(",");
    return Number(count) * (lines.length === 1 ? 1 : Number(runningPercent) / 100);
  });
  return counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count);
}
