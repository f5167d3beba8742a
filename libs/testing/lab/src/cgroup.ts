// A cgroup holds all processes of a lab or a machine, so that they can be frozen or killed at one moment.
import { readFileSync } from "node:fs";
import { glob, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const pollMs = 20;
const pollsMax = 3_000;

/** Where this process's own cgroup of version 2 is mounted. */
export function ownCgroupFolder(): string | undefined {
  const [, mountPoint] = /^\S+ (\S+) cgroup2 rw/m.exec(readFileSync("/proc/mounts", "utf8")) ?? [];
  const [, path = ""] = /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8")) ?? [];
  return mountPoint === undefined ? undefined : join(mountPoint, path);
}

export class Cgroup {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  child(name: string): Cgroup {
    return new Cgroup(join(this.folder, name));
  }

  async create(): Promise<void> {
    await mkdir(this.folder, { recursive: true });
  }

  /** The command prefix that starts a program in it. */
  get enter(): string[] {
    return ["sh", "-ec", 'echo $$ > "$0/cgroup.procs"; exec "$@"', this.folder];
  }

  /** Also those of the cgroups below it. */
  async pids(): Promise<number[]> {
    const pids: number[] = [];
    for await (const file of glob(join(this.folder, "**/cgroup.procs"))) {
      // A cgroup may be removed in between.
      const lines = await readFile(file, "utf8").catch(() => "");
      pids.push(...lines.split("\n").map(Number));
    }
    // A process of another pid namespace is listed as 0.
    return pids.filter((pid) => pid > 0);
  }

  async signal(name: NodeJS.Signals): Promise<void> {
    for (const pid of await this.pids()) {
      try {
        process.kill(pid, name);
      } catch {
        // It has just exited.
      }
    }
  }

  async freeze(): Promise<void> {
    await writeFile(join(this.folder, "cgroup.freeze"), "1");
    await this.#awaitEvent("frozen 1");
  }

  thaw(): Promise<void> {
    return writeFile(join(this.folder, "cgroup.freeze"), "0");
  }

  /** Kills its processes, and removes the cgroups below it. */
  async empty(): Promise<void> {
    await writeFile(join(this.folder, "cgroup.kill"), "1");
    await this.#awaitEvent("populated 0");
    await runCommand("find", [this.folder, "-mindepth", "1", "-depth", "-type", "d", "-delete"], { platform });
    await this.thaw();
  }

  async #awaitEvent(event: string): Promise<void> {
    for (let poll = 0; poll < pollsMax; poll++) {
      if ((await readFile(join(this.folder, "cgroup.events"), "utf8")).includes(event)) return;
      await delay(pollMs);
    }
    throw new Error(`${this.folder} has not reached "${event}"; look for a process in uninterruptible sleep`);
  }
}
