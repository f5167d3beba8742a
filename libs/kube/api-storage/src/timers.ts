import type { Platform } from "@triarch/platform";

/** Timers are injected so that tests control time. Each method returns a function that cancels the call. */
export interface Timers {
  after(delayMs: number, run: () => void): () => void;
  /** Runs in a later turn of the event loop, so that I/O can proceed between slices of long work. */
  soon(run: () => void): () => void;
}

export function timersOf(platform: Platform): Timers {
  return {
    after: (delayMs, run) => {
      const timer = platform.timers.after(delayMs, run);
      return () => timer.cancel();
    },
    soon: (run) => {
      const immediate = setImmediate(run);
      return () => clearImmediate(immediate);
    },
  };
}

/** Resolves true after `delayMs`, or false at once when the signal aborts. */
export function pause(timers: Timers, delayMs: number, signal: AbortSignal): Promise<boolean> {
  if (signal.aborted) return Promise.resolve(false);
  return new Promise((resolve) => {
    const abort = (): void => {
      cancel();
      resolve(false);
    };
    const cancel = timers.after(delayMs, () => {
      signal.removeEventListener("abort", abort);
      resolve(true);
    });
    signal.addEventListener("abort", abort, { once: true });
  });
}
