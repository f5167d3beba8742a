// What a set of processes spends between two moments.
import { childrenCpuMs, threadsOf } from "../processes.ts";
import { startCounter } from "./perf-counter.ts";

export interface Work {
  /** By the name of the thread. A thread that has exited in the meantime is missing. */
  readonly cpuMs: Readonly<Record<string, number>>;
  readonly instructions: number | undefined;
}

export function totalMs({ cpuMs }: Work): number {
  return Object.values(cpuMs).reduce((sum, ms) => sum + ms, 0);
}

/**
 * @param pids is called at both moments, and a process that has started between them counts in full
 * @returns a function that stops the meter, and divides the work by a number of operations
 */
export async function startMeter(
  pids: () => Promise<readonly number[]>,
  { countsInstructions }: { readonly countsInstructions: boolean },
): Promise<(operations: number) => Promise<Work>> {
  const stopCounter = countsInstructions ? await startCounter("instructions", await pids()) : undefined;
  const before = new Map((await readTimes(await pids())).map(({ id, cpuMs }) => [id, cpuMs]));
  return async (operations) => {
    const [after, instructions] = await Promise.all([readTimes(await pids()), stopCounter?.()]);
    const sums: Record<string, number> = {};
    for (const { id, name, cpuMs } of after)
      sums[name] = (sums[name] ?? 0) + (cpuMs - (before.get(id) ?? 0)) / operations;
    return { cpuMs: sums, instructions: instructions && instructions / operations };
  };
}

async function readTimes(pids: readonly number[]): ReturnType<typeof threadsOf> {
  const ofProcess = async (pid: number): ReturnType<typeof threadsOf> => [
    ...(await threadsOf(pid)),
    { id: `children of ${pid}`, name: "commands", cpuMs: await childrenCpuMs(pid) },
  ];
  return (await Promise.all(pids.map(ofProcess))).flat();
}
