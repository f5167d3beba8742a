// Limits the memory of some of a machine's units. The machine's own hierarchy has no memory controller, so the limit is a
// cgroup of version 1 below that of this process. Programs in the machine cannot see it, and so cannot adapt to it.
import { readFileSync } from "node:fs";
import { glob, mkdir, readFile, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assertDefined } from "@triarch/base";
import type { SystemdMachine } from "./systemd-machine.ts";

/** What a unit's first process has allocated before it is moved stays uncounted. Its children inherit the cgroup. */
const adoptEveryMs = 200;
const removalAttemptsMax = 50;

export interface MemoryUsage {
  readonly anonymousPeakBytes: number;
  /** With the kernel's memory and the page cache, which is reclaimed at the limit. */
  readonly peakBytes: number;
  readonly oomKills: number;
}

export function needsMemoryLimit(): string | false {
  return ownMemoryCgroup() === undefined && "a memory limit needs the memory controller of cgroup v1";
}

export class MemoryLimit {
  readonly #folder: string;
  readonly #following: Promise<void>;
  #isClosed = false;
  #anonymousPeakBytes = 0;

  private constructor(folder: string, unitsPattern: string) {
    this.#folder = folder;
    this.#following = this.#follow(unitsPattern);
  }

  /** Call it before the units start. @param options.units a glob of their names */
  static async of(machine: SystemdMachine, options: { units: string; limitBytes: number }): Promise<MemoryLimit> {
    const parent = assertDefined(ownMemoryCgroup(), "the memory controller is of version 1");
    const folder = join(parent, `triarch-lab-${process.pid}-${machine.name}`);
    await mkdir(folder);
    await writeFile(join(folder, "memory.limit_in_bytes"), String(options.limitBytes));
    await writeFile(join(folder, "memory.swappiness"), "0");
    return new MemoryLimit(folder, join(machine.cgroup.folder, "system.slice", options.units, "cgroup.procs"));
  }

  pids(): Promise<number[]> {
    return readPids(join(this.#folder, "cgroup.procs"));
  }

  async usage(): Promise<MemoryUsage> {
    return {
      anonymousPeakBytes: this.#anonymousPeakBytes,
      peakBytes: Number(await readFile(join(this.#folder, "memory.max_usage_in_bytes"), "utf8")),
      oomKills: await this.#counter("memory.oom_control", "oom_kill"),
    };
  }

  /** Moves the processes out, and removes the cgroup. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#following;
    for (let attempt = 1; ; attempt++) {
      for (const pid of await this.pids()) await move(pid, join(this.#folder, ".."));
      try {
        return await rmdir(this.#folder);
      } catch (error) {
        // A process may have started another before it was moved.
        if (attempt === removalAttemptsMax) throw error;
        await delay(adoptEveryMs);
      }
    }
  }

  async #follow(unitsPattern: string): Promise<void> {
    while (!this.#isClosed) {
      const members = new Set(await this.pids());
      for await (const file of glob(unitsPattern))
        for (const pid of await readPids(file)) if (!members.has(pid)) await move(pid, this.#folder);
      this.#anonymousPeakBytes = Math.max(this.#anonymousPeakBytes, await this.#counter("memory.stat", "rss"));
      await delay(adoptEveryMs);
    }
  }

  async #counter(file: string, name: string): Promise<number> {
    return Number(new RegExp(`^${name} (\\d+)$`, "m").exec(await readFile(join(this.#folder, file), "utf8"))?.[1]);
  }
}

function ownMemoryCgroup(): string | undefined {
  const [, mountPoint] = /^\S+ (\S+) cgroup rw\S*\bmemory\b/m.exec(readFileSync("/proc/mounts", "utf8")) ?? [];
  const [, path] = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8")) ?? [];
  return mountPoint === undefined || path === undefined ? undefined : join(mountPoint, path);
}

/** A unit may have stopped meanwhile. */
async function readPids(file: string): Promise<number[]> {
  const lines = await readFile(file, "utf8").catch(() => "");
  return lines
    .split("\n")
    .map(Number)
    .filter((pid) => pid > 0);
}

/** The process may have exited meanwhile. */
function move(pid: number, folder: string): Promise<void> {
  return writeFile(join(folder, "cgroup.procs"), String(pid)).catch(() => undefined);
}
