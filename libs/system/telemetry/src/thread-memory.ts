// Gives back the memory of a start or a burst. V8 learns that a thread is idle only when it collects, and an idle
// server takes minutes to fill the young generation that the burst has grown.
import { flushCompileCache } from "node:module";
import { glibcAllocator } from "./allocator.ts";

const collectEveryMs = 3_000;
const trimEveryMs = 15_000;
const idleUtilizationMax = 0.1;
const smallYoungBytes = 4 * 2 ** 20;
/** In a larger process, a trim could delay other threads, such as the store's. */
const trimmedBytesMax = 400 * 2 ** 20;

/** Call it once, on the main thread of a process that runs for long. */
export function shrinkWhenIdle(): void {
  let collect: NodeJS.GCFunction | undefined;
  whenIdle(collectEveryMs, () => {
    if (youngBytes() <= smallYoungBytes) return;
    collect ??= collector();
    collect({ type: "minor" });
  });
  let allocator: ReturnType<typeof glibcAllocator> | undefined;
  whenIdle(trimEveryMs, () => {
    // Node holds a copy of each module's compiled code until it has written the cache.
    flushCompileCache();
    if (residentBytes() > trimmedBytesMax) return;
    allocator ??= glibcAllocator();
    void allocator.then((found) => found?.trim());
  });
}

function whenIdle(intervalMs: number, run: () => void): void {
  let previous = performance.eventLoopUtilization();
  setInterval(() => {
    if (performance.eventLoopUtilization(previous).utilization < idleUtilizationMax) run();
    previous = performance.eventLoopUtilization();
  }, intervalMs).unref();
}

function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return Infinity; // no file descriptor is left to read it
  }
}

function youngBytes(): number {
  const { getHeapSpaceStatistics } = process.getBuiltinModule("node:v8");
  return getHeapSpaceStatistics().find((space) => space.space_name === "new_space")?.physical_space_size ?? 0;
}

/** The flag is reset, because compiled code is cached for one set of flags. */
function collector(): NodeJS.GCFunction {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  setFlagsFromString("--expose-gc");
  const collect = process.getBuiltinModule("node:vm").runInNewContext("gc") as NodeJS.GCFunction;
  setFlagsFromString("--no-expose-gc");
  return collect;
}
