// `waitFor` with the settings for conditions that run a program.
import { waitFor } from "@triarch/test-support";

/** Each look takes CPU time from the servers that the test waits for. */
function growingPauseMs(waitedMs: number): number {
  return Math.min(Math.max(waitedMs / 8, 100), 1_000);
}

/** Waits until `look` returns a value other than undefined, which may be false. An exception counts as undefined. */
export async function until<T>(
  what: string,
  timeoutMs: number,
  look: () => Promise<T | undefined>,
  intervalMs?: number,
): Promise<T> {
  const pauseMs = intervalMs === undefined ? growingPauseMs : () => intervalMs;
  const condition = () => look().then((value) => value !== undefined && { value });
  return (await waitFor(condition, { what, timeoutMs, pauseMs, retries: () => true })).value;
}
