// What a simulated machine needs for the copies of volumes: a shell, pools, a freezer, and the program of a database.
import { join, resolve } from "node:path";
import type { Platform } from "@triarch/platform";
import type { DatabaseRun, Storage } from "@triarch/scenario";
import { installShell, type Computer } from "@triarch/world";
import { filesText, runDatabase } from "./simulated-database.ts";

export const cgroupRoot = "/run/cgroup";
export const poolBytes = 64 * 2 ** 30;

/** By host name. One world runs at a time, and replaces the entries of the last one. */
const storages = new Map<string, SimulatedStorage>();

/** Undefined unless the scenario has installed it. */
export function storageOf({ os }: Platform): SimulatedStorage | undefined {
  const storage = storages.get(os.hostname());
  return storage?.isInstalled === true ? storage : undefined;
}

export class SimulatedStorage implements Storage {
  readonly runs: DatabaseRun[] = [];
  isInstalled = false;
  readonly #computer: Computer;
  /** By their folders. */
  readonly #pools = new Map<string, ReturnType<Computer["fileSystem"]["createVolume"]>>();
  readonly #mounted = new Set<string>();

  constructor(computer: Computer) {
    this.#computer = computer;
    storages.set(computer.name, this);
  }

  install(): void {
    this.isInstalled = true;
    installShell(this.#computer);
    this.#computer.programs.set("database", { main: (platform) => runDatabase(platform, this.runs) });
  }

  /** Idempotent. */
  mountPool(folder: string): void {
    if (this.#mounted.has(folder)) return;
    const { fileSystem } = this.#computer;
    const pool = this.#pools.get(folder) ?? fileSystem.createVolume(poolBytes);
    this.#pools.set(folder, pool);
    fileSystem.mount(folder, pool);
    this.#mounted.add(folder);
  }

  /** After a power cut, the links of the volumes lead nowhere until the kubelet has mounted their pool. */
  unmountPools(): void {
    for (const folder of this.#mounted) this.#computer.fileSystem.unmount(folder);
    this.#mounted.clear();
  }

  workOf(volume: string): readonly string[] {
    const { fileSystem } = this.#computer;
    return [...this.#mounted].flatMap((pool) => {
      const folder = join(pool, "volumes");
      const homes = fileSystem.list(pool).includes("volumes") ? fileSystem.list(folder) : [];
      return homes.filter((home) => home.startsWith(volume)).flatMap((home) => fileSystem.list(join(folder, home)));
    });
  }

  filesIn(folder: string): string {
    const { fileSystem, home } = this.#computer;
    const root = resolve(home, folder);
    const paths = fileSystem
      .list(root)
      .flatMap((parent) => fileSystem.list(join(root, parent)).map((name) => join(parent, name)));
    return filesText(new Map(paths.map((path) => [path, fileSystem.readText(join(root, path))])));
  }
}
