export type { Database, DatabaseOptions, Databases } from "./databases.ts";
export type { Descriptors } from "./descriptors.ts";
export type { Files } from "./files.ts";
export type { DispatcherOptions, Network } from "./network.ts";
export { perPlatform, systemPlatform } from "./platform.ts";
export type { OnPlatform, Platform } from "./platform.ts";
export type { CurrentProcess, OperatingSystem, Programs, Thread, ThreadPort, Threads } from "./processes.ts";
export type { Random } from "./random.ts";
export type { PlatformTimer, PlatformTimers, SleepOptions } from "./timers.ts";
