// The node's process ids. Each thread takes one.
import type { PodCgroups } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Level } from "./eviction-plan.ts";

/** The kernel has two limits, and the lower one counts. */
export async function processIdLevel({ files }: Platform): Promise<Level> {
  const limits = ["pid_max", "threads-max"].map((name) => files.readFile(`/proc/sys/kernel/${name}`, "utf8"));
  const capacity = Math.min(...(await Promise.all(limits)).map(Number));
  const [, used = "0"] = /\/(\d+)/.exec(await files.readFile("/proc/loadavg", "utf8")) ?? [];
  return { capacity, available: capacity - Number(used) };
}

/** Keeps the reserved ids from all pods together. Without any, it lifts an earlier limit. @throws Error */
export async function reserveProcessIds(
  platform: Platform,
  cgroups: Pick<PodCgroups, "limitAllProcesses"> | undefined,
  reserved: number,
): Promise<void> {
  if (reserved === 0) return cgroups?.limitAllProcesses(undefined);
  if (cgroups === undefined) throw new Error("the runtime does not report its cgroup driver");
  const { capacity } = await processIdLevel(platform);
  if (reserved >= capacity) throw new Error(`the machine has only ${capacity}; reserve fewer than ${reserved}`);
  await cgroups.limitAllProcesses(capacity - reserved);
}
