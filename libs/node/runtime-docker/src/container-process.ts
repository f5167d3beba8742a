// What the runtime does with a container's process directly, because Docker's API has no field for it.
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

/**
 * The content of the process's `/proc/PID/cgroup`, cut to the container's own cgroups: a container that runs an init
 * system moves its first process into a child cgroup.
 * @returns undefined unless that process belongs to the container
 */
export async function membershipOf(id: string, pid: number | undefined): Promise<string | undefined> {
  const membership = await readFile(`/proc/${pid}/cgroup`, "utf8").catch(() => "");
  return membership.includes(id) ? membership.replaceAll(new RegExp(`(${id}[^/\\n]*)/.*`, "g"), "$1") : undefined;
}

/** The pid that a remote engine, or one in a virtual machine, reports is some other process here. @throws Error */
export async function requireLocalProcess(id: string, pid: number): Promise<void> {
  if ((await membershipOf(id, pid)) !== undefined) return;
  throw new Error(
    `Docker's process ${pid} is not on this machine; the engine must be local, not remote or Docker Desktop`,
  );
}

/** On cgroup v2, makes an OOM kill end the whole container, as in Kubernetes. cgroup v1 has no such setting. */
export async function killAsGroup(membership: string, root = "/sys/fs/cgroup"): Promise<void> {
  const path = /^0::(.*)$/m.exec(membership)?.[1];
  const file = join(root, path ?? "", "memory.oom.group");
  // The write fails if the container has exited in between.
  if (path !== undefined && existsSync(file)) await writeFile(file, "1").catch(() => undefined);
}

export function hasUnifiedCgroups(): boolean {
  return existsSync("/sys/fs/cgroup/cgroup.controllers");
}
