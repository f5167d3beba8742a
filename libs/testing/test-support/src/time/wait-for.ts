// The one loop in which tests wait for real time.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "@triarch/base";

export interface WaitOptions {
  /** For the error. Default: the source of the condition. */
  readonly what?: string;
  readonly timeoutMs?: number | undefined;
  /** The pause between two attempts. */
  readonly pauseMs?: (waitedMs: number) => number;
  /** Whether an error of the condition means "not yet". By default every error ends the wait. */
  readonly retries?: (error: unknown) => boolean;
}

type Attempt<T> = T | false | undefined;

const timeoutMsDefault = 90_000;

/** Many conditions send a request, so attempts become rarer as the wait gets longer. */
function growingPauseMs(waitedMs: number): number {
  return Math.min(Math.max(waitedMs / 8, 2), 100);
}

/**
 * Polls until `condition` returns a value other than false or undefined.
 *
 * @throws Error that names what was awaited and the last error, after `timeoutMs`
 */
export async function waitFor<T>(
  condition: () => Attempt<T> | Promise<Attempt<T>>,
  options: WaitOptions = {},
): Promise<T> {
  const { what = String(condition), timeoutMs = timeoutMsDefault, pauseMs = growingPauseMs, retries } = options;
  const startedAtMs = performance.now();
  let last = "nothing was seen";
  for (;;) {
    try {
      const found = await condition();
      if (found !== undefined && found !== false) return found;
    } catch (error) {
      if (retries?.(error) !== true) throw error;
      last = messageOf(error);
    }
    const waitedMs = performance.now() - startedAtMs;
    if (waitedMs > timeoutMs) throw new Error(`waited ${timeoutMs / 1000} s for ${what}; last: ${last}`);
    await delay(pauseMs(waitedMs));
  }
}
