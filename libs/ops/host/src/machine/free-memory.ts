// glibc keeps what a thread has freed for that thread, so each of the supervisor's threads would hold its peak.
import { flushCompileCache } from "node:module";

const intervalMs = 20_000;
/** M_TRIM_THRESHOLD and M_MMAP_THRESHOLD at their defaults. Unless they are set, glibc raises them with use. */
const trimThreshold = [-1, 128 * 1024] as const;
const mmapThreshold = [-3, 128 * 1024] as const;

const signatures = {
  mallopt: { arguments: ["i32", "i32"], return: "i32" },
  malloc_trim: { arguments: ["u64"], return: "i32" },
} as const;

/**
 * Returns freed memory to the kernel from now on. Each pass locks the allocator while it visits every free block, so it
 * does not suit the process that holds the store. With another C library, nothing happens.
 */
export async function keepReleasingFreeMemory(): Promise<void> {
  const libc = await import("node:ffi").then(({ dlopen }) => dlopen(null, signatures)).catch(() => undefined);
  if (libc === undefined) return;
  libc.functions.mallopt(...trimThreshold);
  libc.functions.mallopt(...mmapThreshold);
  setInterval(() => {
    // Node holds a copy of each module's compiled code until it has written the cache.
    flushCompileCache();
    libc.functions.malloc_trim(0n);
  }, intervalMs).unref();
}
