import { setTimeout as delay } from "node:timers/promises";

const [intervalMsMin, intervalMsMax] = [100, 500];

/** Most polls start a program, so they become rarer as the wait gets longer. */
function intervalAfter(waitedMs: number): number {
  return Math.min(Math.max(waitedMs / 8, intervalMsMin), intervalMsMax);
}

/**
 * Polls `look` until it returns a value other than undefined. An exception counts as undefined.
 *
 * @throws Error naming `what` and the last failure after `timeoutMs`
 */
export async function until<T>(
  what: string,
  timeoutMs: number,
  look: () => Promise<T | undefined>,
  intervalMs?: number,
): Promise<T> {
  const startedAt = performance.now();
  let last = "nothing was seen";
  for (;;) {
    try {
      const found = await look();
      if (found !== undefined) return found;
    } catch (error) {
      last = error instanceof Error ? error.message : String(error);
    }
    const waitedMs = performance.now() - startedAt;
    if (waitedMs > timeoutMs) throw new Error(`waited ${timeoutMs / 1000} s for ${what}; last: ${last}`);
    await delay(intervalMs ?? intervalAfter(waitedMs));
  }
}
