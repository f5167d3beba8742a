// glibc keeps what a thread has freed for that thread, so each of V8's threads holds its peak.

/** M_TRIM_THRESHOLD and M_MMAP_THRESHOLD of malloc.h. */
const thresholds = [-1, -3];
const defaultThresholdBytes = 128 * 1024;

const signatures = {
  mallopt: { arguments: ["i32", "i32"], return: "i32" },
  malloc_trim: { arguments: ["u64"], return: "i32" },
} as const;

export interface Allocator {
  /** Otherwise glibc raises them to the largest block that was freed, and keeps that much for each thread. */
  fixThresholds(): void;
  /** Returns freed memory to the kernel. It locks the allocator while it visits every free block. */
  trim(): void;
}

/** Undefined with another C library. */
export async function glibcAllocator(): Promise<Allocator | undefined> {
  const libc = await import("node:ffi").then(({ dlopen }) => dlopen(null, signatures)).catch(() => undefined);
  if (libc === undefined) return undefined;
  return {
    fixThresholds: () => {
      for (const threshold of thresholds) libc.functions.mallopt(threshold, defaultThresholdBytes);
    },
    trim: () => void libc.functions.malloc_trim(0n),
  };
}
