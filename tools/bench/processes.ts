// Reads the resource usage of processes from /proc.
import { readdirSync, readFileSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";

/** The live threads, with the time that the scheduler has counted for each. */
export async function threadsOf(pid: number): Promise<{ id: string; name: string; cpuMs: number }[]> {
  return (await readdir(`/proc/${pid}/task`)).flatMap((id) => {
    const read = (file: string): string => readFileSync(`/proc/${pid}/task/${id}/${file}`, "utf8");
    try {
      return [{ id, name: read("comm").trim(), cpuMs: Number(read("schedstat").split(" ")[0]) / 1e6 }];
    } catch {
      return []; // The thread has exited in the meantime.
    }
  });
}

/** The CPU time of the live threads, without the 10 ms steps of `cpuMs`. */
export function cpuClockMs(pid: number): number {
  return readdirSync(`/proc/${pid}/task`).reduce((sum, id) => sum + (scheduledMs(pid, id) ?? 0), 0);
}

/** @returns undefined if the thread has exited in the meantime */
function scheduledMs(pid: number, thread: string): number | undefined {
  try {
    return Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]) / 1e6;
  } catch {
    return undefined;
  }
}

/** User and system time of all threads so far, including those that have exited. The resolution is 10 ms. */
export function cpuMs(pid: number): Promise<number> {
  return userAndSystemMs(pid, 11);
}

/** The same for the child processes that have exited. */
export function childrenCpuMs(pid: number): Promise<number> {
  return userAndSystemMs(pid, 13);
}

async function userAndSystemMs(pid: number, userField: number): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[userField]) + Number(fields[userField + 1])) * 10;
}

export async function residentBytes(pid: number): Promise<number> {
  return Number((await readFile(`/proc/${pid}/statm`, "utf8")).split(" ")[1]) * 4_096;
}

/** Resident memory, with each shared page divided among the processes that map it. */
export async function proportionalBytes(pid: number): Promise<number> {
  return (await numberAfter("Pss", `/proc/${pid}/smaps_rollup`)) * 1_024;
}

/** The resident memory that no file backs, and that the kernel therefore cannot reclaim without swap. */
export async function anonymousBytes(pid: number): Promise<number> {
  return (await numberAfter("RssAnon", `/proc/${pid}/status`)) * 1_024;
}

/** The pages that the process has made dirty so far, in bytes. */
export function writtenBytes(pid: number): Promise<number> {
  return numberAfter("write_bytes", `/proc/${pid}/io`);
}

/** The number of voluntary context switches, and therefore wake-ups, of the live threads. */
export async function contextSwitches(pid: number): Promise<number> {
  const threads = await readdir(`/proc/${pid}/task`);
  const ofThread = (thread: string): Promise<number> =>
    numberAfter("voluntary_ctxt_switches", `/proc/${pid}/task/${thread}/status`).catch(() => 0);
  return (await Promise.all(threads.map(ofThread))).reduce((sum, count) => sum + count, 0);
}

async function numberAfter(name: string, file: string): Promise<number> {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(await readFile(file, "utf8"))?.[1]);
}

/** The machine's one-minute load average. Results measured beside other work are unreliable. */
export async function loadAverage(): Promise<number> {
  return Number((await readFile("/proc/loadavg", "utf8")).split(" ")[0]);
}
