import { systemClock, type Clock } from "@triarch/base";
import { systemDatabases, type Databases } from "./databases.ts";
import { systemDescriptors, type Descriptors } from "./descriptors.ts";
import { systemFiles, type Files } from "./files.ts";
import { systemNetwork, type Network } from "./network.ts";
import { systemOs, systemPrograms, systemThreads } from "./processes.ts";
import type { CurrentProcess, OperatingSystem, Programs, Threads } from "./processes.ts";
import { systemRandom, type Random } from "./random.ts";
import { systemPlatformTimers, type PlatformTimers } from "./timers.ts";

/** Everything outside the heap, as one thread of one process sees it. */
export interface Platform {
  readonly clock: Clock;
  readonly timers: PlatformTimers;
  readonly random: Random;
  readonly files: Files;
  readonly descriptors: Descriptors;
  readonly databases: Databases;
  readonly network: Network;
  readonly programs: Programs;
  readonly threads: Threads;
  readonly process: CurrentProcess;
  readonly console: Pick<Console, "log" | "error">;
  readonly os: OperatingSystem;
}

/** The last parameter of a released function, whose other parameters keep their places. */
export interface OnPlatform {
  /** Default: `systemPlatform`. */
  readonly platform?: Platform;
}

export const systemPlatform: Platform = {
  clock: systemClock,
  timers: systemPlatformTimers,
  random: systemRandom,
  files: systemFiles,
  descriptors: systemDescriptors,
  databases: systemDatabases,
  network: systemNetwork,
  programs: systemPrograms,
  threads: systemThreads,
  process,
  console,
  os: systemOs,
};

/** For state that a thread has once. A module's variable would be shared by all the processes of a simulation. */
export function perPlatform<T extends object>(create: (platform: Platform) => T): (platform: Platform) => T {
  const created = new WeakMap<Platform, T>();
  return (platform) => {
    const value = created.get(platform) ?? create(platform);
    created.set(platform, value);
    return value;
  };
}
