import type { Platform } from "./platform.ts";

interface PollOptions {
  readonly timeoutMs: number;
  readonly intervalMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls `probe` until it returns a value, and at least once. An error of the probe ends the polling.
 * @returns undefined after the timeout
 * @throws the signal's reason
 */
export async function pollUntil<T>(
  { clock, timers }: Pick<Platform, "clock" | "timers">,
  { timeoutMs, intervalMs, signal }: PollOptions,
  probe: () => Promise<T | undefined> | T | undefined,
): Promise<T | undefined> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    signal?.throwIfAborted();
    const result = await probe();
    if (result !== undefined || clock.monotonicMs() >= deadlineMs) return result;
    await timers.sleep(intervalMs, { signal }).catch(() => undefined);
  }
}
