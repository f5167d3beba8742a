import { backoffDelayMs, type Clock, type Timer, type Timers } from "@triarch/base";
import type { WithPlatform } from "@triarch/platform";
import type { WorkQueueMetrics } from "@triarch/telemetry";
import type { WorkQueue } from "./types.ts";

/** Back-off of `addRateLimited`: doubling per failure of the key. */
const retryFirstMs = 5;
const retryMaxMs = 1_000_000;
/**
 * A key that needs no request is done without a turn of the event loop. One taker in this many waits for a turn, so that
 * a first pass over all objects does not hold up the responses that other queues are waiting for.
 */
const takesPerTurn = 100;

/** By default a queue uses real time and records no metrics. */
export interface WorkQueueOptions {
  readonly clock?: Clock;
  readonly timers?: Timers;
  readonly metrics?: WorkQueueMetrics;
}

/**
 * Invariants: a key is queued at most once, is never processed by two workers at a time, and is queued again if it is
 * added while being processed. The queue has no limit of its own: the number of objects bounds the number of keys.
 */
export function createWorkQueue({ platform, ...options }: WithPlatform & WorkQueueOptions): WorkQueue {
  const { clock = platform.clock, metrics } = options;
  // Both map a key to the time at which it entered that state.
  const waiting = new Map<string, number>();
  const active = new Map<string, number>();
  const secondsSince = (atMs = clock.monotonicMs()): number => (clock.monotonicMs() - atMs) / 1_000;
  const again = new Set<string>();
  const failures = new Map<string, number>();
  const timers = new Map<string, { readonly timer: Timer; readonly atMs: number }>();
  const takers: ((key: string | undefined) => void)[] = [];
  let stopped = false;
  let takes = 0;
  // A new iterator would step over every deleted entry first, which makes a long queue quadratic. This one is advanced
  // only while a key is waiting, so it never ends.
  const oldestFirst = waiting.keys();

  function hand(): void {
    while (takers.length > 0) {
      const key = waiting.size === 0 ? undefined : oldestFirst.next().value;
      if (key === undefined) {
        if (stopped) for (const taker of takers.splice(0)) taker(undefined);
        return;
      }
      metrics?.started(secondsSince(waiting.get(key)));
      waiting.delete(key);
      active.set(key, clock.monotonicMs());
      takers.shift()?.(key);
    }
  }

  function take(): Promise<string | undefined> {
    return new Promise((resolve) => {
      takers.push(resolve);
      hand();
    });
  }

  const queue: WorkQueue = {
    add(key) {
      if (stopped) return;
      if (active.has(key)) again.add(key);
      else if (!waiting.has(key)) {
        waiting.set(key, clock.monotonicMs());
        metrics?.added();
      }
      hand();
    },
    addAfter(key, delayMs) {
      if (stopped) return;
      const atMs = clock.monotonicMs() + delayMs;
      const known = timers.get(key);
      if (known !== undefined && known.atMs <= atMs) return; // An earlier add is already scheduled.
      known?.timer.cancel();
      const timer = (options.timers ?? platform.timers).after(Math.min(Math.max(0, delayMs), 2 ** 31 - 1), () => {
        timers.delete(key);
        queue.add(key);
      });
      timers.set(key, { timer, atMs });
    },
    addRateLimited(key) {
      const count = failures.get(key) ?? 0;
      failures.set(key, count + 1);
      metrics?.retried();
      queue.addAfter(key, backoffDelayMs(count, { firstMs: retryFirstMs, maxMs: retryMaxMs }));
    },
    forget(key) {
      failures.delete(key);
    },
    next() {
      takes += 1;
      return takes % takesPerTurn === 0 && waiting.size > 0 ? platform.timers.nextTurn().then(take) : take();
    },
    done(key) {
      metrics?.finished(secondsSince(active.get(key)));
      active.delete(key);
      if (again.delete(key)) queue.add(key);
    },
    get length() {
      return waiting.size;
    },
    shutDown() {
      stopped = true;
      for (const { timer } of timers.values()) timer.cancel();
      timers.clear();
      hand();
    },
  };
  return queue;
}

/**
 * Passes keys to `handler`, `concurrency` at a time, until the queue shuts down. If the handler throws, the key is
 * requeued with back-off. If it returns a number, the key is requeued after that many milliseconds.
 */
export async function runWorkers(
  queue: WorkQueue,
  options: {
    readonly concurrency: number;
    readonly handler: (key: string) => Promise<number | void>;
    readonly onError: (key: string, error: unknown) => void;
  },
): Promise<void> {
  const work = async (): Promise<void> => {
    for (let key = await queue.next(); key !== undefined; key = await queue.next()) {
      try {
        const againAfterMs = await options.handler(key);
        queue.forget(key);
        if (typeof againAfterMs === "number") queue.addAfter(key, againAfterMs);
      } catch (error) {
        options.onError(key, error);
        queue.addRateLimited(key);
      } finally {
        queue.done(key);
      }
    }
  };
  await Promise.all(Array.from({ length: options.concurrency }, work));
}
