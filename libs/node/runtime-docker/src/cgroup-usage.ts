// CPU and memory usage from cgroup v1 or v2. Reading the files costs far less than Docker's stats endpoint.
import { readFileSync } from "node:fs";
import { join } from "node:path";

export interface CgroupUsage {
  readonly cpuNanos: number;
  /** Memory in use, less the file cache that the kernel can drop. */
  readonly workingSetBytes: number;
}

/**
 * @param membership the content of `/proc/PID/cgroup`
 * @returns a reader, which throws once the cgroup is gone. Its reads are synchronous because they never touch a disk.
 */
export function cgroupReader(membership: string, root = "/sys/fs/cgroup"): () => CgroupUsage {
  const lines = membership.split("\n").map((line) => /^\d+:([^:]*):(.*)$/.exec(line) ?? []);
  const directoryOf = (controller: string): string | undefined => {
    const [, , path] = lines.find(([, controllers]) => controllers?.split(",").includes(controller)) ?? [];
    return path === undefined ? undefined : join(root, controller, path);
  };
  const [memory, cpu, unified = root] = [directoryOf("memory"), directoryOf("cpuacct"), directoryOf("")];
  if (memory !== undefined && cpu !== undefined) {
    return () => ({
      cpuNanos: read(cpu, "cpuacct.usage"),
      workingSetBytes: Math.max(
        0,
        read(memory, "memory.usage_in_bytes") - read(memory, "memory.stat", "total_inactive_file"),
      ),
    });
  }
  return () => ({
    cpuNanos: read(unified, "cpu.stat", "usage_usec") * 1000,
    workingSetBytes: Math.max(0, read(unified, "memory.current") - read(unified, "memory.stat", "inactive_file")),
  });
}

function read(directory: string, file: string, key?: string): number {
  const text = readFileSync(join(directory, file), "utf8");
  return Number(key === undefined ? text : (new RegExp(`^${key} (\\d+)$`, "m").exec(text)?.[1] ?? 0));
}
