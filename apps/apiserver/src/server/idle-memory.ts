// Gives back the memory of a start or a burst. V8 learns that a thread is idle only when it collects, and an idle
// server takes minutes to fill the young generation that the burst has grown.
import { flushCompileCache } from "node:module";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const intervalMs = 3_000;
const idleUtilizationMax = 0.1;
const smallYoungBytes = 4 * 2 ** 20;
const startedAfterMs = 15_000;

export function shrinkWhenIdle(): void {
  // Node holds a copy of each module's compiled code until it has written the cache.
  setTimeout(flushCompileCache, startedAfterMs).unref();
  let collect: NodeJS.GCFunction | undefined;
  let previous = performance.eventLoopUtilization();
  setInterval(() => {
    const { utilization } = performance.eventLoopUtilization(previous);
    previous = performance.eventLoopUtilization();
    if (utilization > idleUtilizationMax || youngBytes() <= smallYoungBytes) return;
    collect ??= collector();
    collect({ type: "minor" });
  }, intervalMs).unref();
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === "new_space")?.physical_space_size ?? 0;
}

/** The flag is reset, because compiled code is cached for one set of flags. */
function collector(): NodeJS.GCFunction {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as NodeJS.GCFunction;
  setFlagsFromString("--no-expose-gc");
  return collect;
}
