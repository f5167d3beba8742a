// Time that jumps to the next timer whenever no promise can make progress, so a wait costs nothing and is exact.
import { systemPlatform, type Platform, type PlatformTimer, type PlatformTimers } from "@triarch/platform";
import { FakeClock } from "@triarch/time";

/** Ends a test that waits for something that never happens. */
const eventsMax = 20_000;

export function simulatedTime() {
  const clock = new FakeClock();
  const waiting = new Set<{ readonly atMs: number; readonly run: () => void }>();
  let events = 0;
  let isScheduled = false;

  const schedule = (): void => {
    if (isScheduled) return;
    isScheduled = true;
    setImmediate(runNext);
  };
  const runNext = (): void => {
    isScheduled = false;
    const [next] = [...waiting].sort((left, right) => left.atMs - right.atMs);
    if (next === undefined) return;
    if (++events > eventsMax) throw new Error(`still waiting after ${clock.monotonicMs()} simulated ms`);
    waiting.delete(next);
    clock.advance(next.atMs - clock.monotonicMs());
    schedule();
    next.run();
  };

  const after = (delayMs: number, run: () => void): PlatformTimer => {
    const entry = { atMs: clock.monotonicMs() + Math.max(Math.ceil(delayMs), 1), run };
    waiting.add(entry);
    schedule();
    const cancel = () => void waiting.delete(entry);
    const timer = { cancel, [Symbol.dispose]: cancel, unref: () => timer, refresh: unsupported };
    return timer;
  };
  const sleep: PlatformTimers["sleep"] = async (delayMs, { signal } = {}) => {
    signal?.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    using _timer = after(delayMs, resolve);
    const abort = () => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    await promise.finally(() => signal?.removeEventListener("abort", abort));
  };
  const timeout = (delayMs: number): AbortSignal => {
    const controller = new AbortController();
    after(delayMs, () => controller.abort(new DOMException("timed out", "TimeoutError")));
    return controller.signal;
  };

  const timers = { after, sleep, timeout, every: unsupported, nextTurn: unsupported };
  const platform: Platform = { ...systemPlatform, timers };
  return { clock, platform, sleep };
}

function unsupported(): never {
  throw new Error("not simulated");
}
