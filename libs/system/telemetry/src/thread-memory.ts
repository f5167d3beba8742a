// Keeps a thread's memory close to its live data, and gives back that of a start or a burst. It sets no flag of V8 for
// this, because a thread cannot have flags of its own, and most flags invalidate the cached code of Node and the bundle.
import { subscribe } from "node:diagnostics_channel";
import { flushCompileCache } from "node:module";
import { isMainThread } from "node:worker_threads";
import { glibcAllocator } from "./allocator.ts";
import { BufferSweeper } from "./buffer-sweeper.ts";
import { CollectionSchedule, type HeapSample } from "./collection-schedule.ts";
import { exposedGc } from "./exposed-gc.ts";

const busySampleMs = 1_000;
const idleSampleMs = 3_000;
const trimEveryMs = 15_000;
const idleUtilizationMax = 0.05;
const smallYoungBytes = 4 * 2 ** 20;
/** In a larger process, a trim could delay other threads, such as the store's. */
const trimmedBytesMax = 400 * 2 ** 20;
/**
 * A small buffer keeps the whole block of the pool that it was cut from. Each TLS connection and each watch holds such a
 * buffer for its life, so with Node's 64 KiB they would pin 20 MiB on a leading server.
 */
const bufferPoolBytes = 16 * 1024;

const sweeper = new BufferSweeper({
  bufferBytes: () => process.getBuiltinModule("node:v8").getHeapStatistics().external_memory,
  collectYoung,
  nowMs: () => performance.now(),
  onNextTurn: (callback) => void setImmediate(callback).unref(),
});

let isManaged = false;
let collect: NodeJS.GCFunction | undefined;

/** Call it on each thread that runs for long. Further calls do nothing. */
export function manageThreadMemory(): void {
  if (isManaged) return;
  manageHeap();
  for (const channel of ["net.client.socket", "net.server.socket"]) subscribe(channel, sweeper.expectTransfer);
  if (isMainThread) void trimRegularly();
}

/** The part of `manageThreadMemory` that opens no file, for a thread that must never wait for a disk. */
export function manageHeap(): void {
  if (isManaged) return;
  isManaged = true;
  Buffer.poolSize = bufferPoolBytes;
  void collectWhenDue();
}

/** Threads that start from now on get the young generation of their `resourceLimits`, which the flag would override. */
export function limitYoungGenerationFlagToThisThread(): void {
  process.getBuiltinModule("node:v8").setFlagsFromString("--max-semi-space-size=0");
}

async function collectWhenDue(): Promise<void> {
  const schedule = new CollectionSchedule();
  for (let isIdle = true; ;) {
    isIdle = await isIdleFor(isIdle ? idleSampleMs : busySampleMs);
    const { youngBytes, ...sizes } = heapSizes();
    sweeper.sample(sizes.bufferBytes);
    if (schedule.isDue({ ...sizes, atMs: performance.now(), isIdle })) {
      await collectIncrementally();
      // Nothing is due right after a collection, but the schedule learns the live size.
      schedule.isDue({ ...heapSizes(), atMs: performance.now(), isIdle });
    } else if (isIdle && youngBytes > smallYoungBytes) {
      // V8 learns that a thread is idle only when it collects, and filling a grown young generation takes minutes.
      collectYoung();
    }
  }
}

function collectYoung(): void {
  collect ??= exposedGc();
  collect?.({ type: "minor" });
}

/** Also under load, because each thread's arena would keep its own peak. */
async function trimRegularly(): Promise<void> {
  await isIdleFor(idleSampleMs);
  const allocator = await glibcAllocator();
  if (process.env["MALLOC_MMAP_THRESHOLD_"] === undefined) allocator?.fixThresholds();
  for (;;) {
    // Node holds a copy of each module's compiled code until it has written the cache.
    if (await isIdleFor(trimEveryMs)) flushCompileCache();
    if (residentBytes() <= trimmedBytesMax) allocator?.trim();
  }
}

/** The wait does not keep the thread alive. */
async function isIdleFor(durationMs: number): Promise<boolean> {
  const before = performance.eventLoopUtilization();
  await new Promise((resolve) => setTimeout(resolve, durationMs).unref());
  return performance.eventLoopUtilization(before).utilization < idleUtilizationMax;
}

/** Unlike `gc()`, a measurement marks beside the running program, so it delays no heartbeat. */
async function collectIncrementally(): Promise<void> {
  await process.getBuiltinModule("node:vm").measureMemory({ execution: "eager" });
}

function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return Infinity; // no file descriptor is left to read it
  }
}

function heapSizes(): Omit<HeapSample, "atMs" | "isIdle"> & { readonly youngBytes: number } {
  const { getHeapSpaceStatistics, getHeapStatistics } = process.getBuiltinModule("node:v8");
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  const heap = getHeapStatistics();
  return {
    heapBytes: heap.used_heap_size - (young?.space_used_size ?? 0),
    bufferBytes: heap.external_memory,
    allocatedBytes: heap.total_allocated_bytes,
    youngBytes: young?.physical_space_size ?? 0,
  };
}
