import { systemClock, version, type Clock } from "@triarch/base";
import { systemDatabases, type Databases } from "./databases.ts";
import { systemDescriptors, type Descriptors } from "./descriptors.ts";
import { systemFiles, type Files } from "./files.ts";
import { systemNetwork, type Network } from "./network.ts";
import { systemPackets, type Packets } from "./packets.ts";
import { systemOs, systemPrograms, systemThreads } from "./processes.ts";
import type { CurrentProcess, OperatingSystem, Programs, Threads } from "./processes.ts";
import { systemRandom, type Random } from "./random.ts";
import { systemPlatformTimers, type PlatformTimers } from "./timers.ts";

/** Everything outside the heap, as one thread of one process sees it. */
export interface Platform {
  /** Of the running code. An upgrade puts another one on the disk. */
  readonly version: string;
  readonly clock: Clock;
  readonly timers: PlatformTimers;
  /**
   * Multiplies the periods of the heartbeats and probes that run several times a second, and the limits that follow from
   * them. It is 1 on a real machine. A simulation raises it, because it pays for each of them and its seconds are free.
   */
  readonly tickScale: number;
  readonly random: Random;
  readonly files: Files;
  readonly descriptors: Descriptors;
  readonly databases: Databases;
  readonly network: Network;
  readonly packets: Packets;
  readonly programs: Programs;
  readonly threads: Threads;
  readonly process: CurrentProcess;
  readonly console: Pick<Console, "log" | "error">;
  readonly os: OperatingSystem;
}

/** The options of a function that has effects. There is no default, so the compiler finds a caller that forgets it. */
export interface WithPlatform<Used extends keyof Platform = keyof Platform> {
  readonly platform: Pick<Platform, Used>;
}

export interface Abortable {
  readonly signal?: AbortSignal | undefined;
}

export const systemPlatform: Platform = {
  version,
  clock: systemClock,
  timers: systemPlatformTimers,
  tickScale: 1,
  random: systemRandom,
  files: systemFiles,
  descriptors: systemDescriptors,
  databases: systemDatabases,
  network: systemNetwork,
  packets: systemPackets,
  programs: systemPrograms,
  threads: systemThreads,
  process,
  console,
  os: systemOs,
};

/** The last statement of a thread's module. A simulation imports that module on its main thread, and calls `main` itself. */
export async function runIfThread(main: (platform: Platform) => void | Promise<void>): Promise<void> {
  if (systemThreads.parentPort !== null) await main(systemPlatform);
}

/** For state that a thread has once. A module's variable would be shared by all the processes of a simulation. */
export function perPlatform<T extends object>(create: (platform: Platform) => T): (platform: Platform) => T {
  const created = new WeakMap<Platform, T>();
  return (platform) => {
    const value = created.get(platform) ?? create(platform);
    created.set(platform, value);
    return value;
  };
}
