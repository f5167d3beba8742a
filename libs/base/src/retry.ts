import { systemTimers, type Timers } from "./timers.ts";

export interface RetryPolicy {
  readonly attemptsMax: number;
  readonly pauseMs: number;
  readonly isTransient: (error: unknown) => boolean;
}

/** Repeats an idempotent operation after transient failures. @throws the last error */
export async function retry<T>(
  operation: () => Promise<T>,
  { attemptsMax, pauseMs, isTransient }: RetryPolicy,
  timers: Timers = systemTimers,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await operation();
    } catch (error) {
      if (attempt >= attemptsMax || !isTransient(error)) throw error;
    }
    await new Promise<void>((resolve) => timers.after(pauseMs, resolve));
  }
}
