// Log lines for work whose duration grows with the store: a start, and a snapshot that is sent or received.
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

const progressPeriodMs = 3_000;

/** @returns a function that adds to the bytes done. It logs their total at most once in `progressPeriodMs`. */
export function progressLog(
  platform: Platform,
  logger: Logger,
  message: string,
  clock: Clock = platform.clock,
): (bytes: number) => void {
  const startedMs = clock.monotonicMs();
  let loggedMs = startedMs;
  let doneBytes = 0;
  return (bytes) => {
    doneBytes += bytes;
    const nowMs = clock.monotonicMs();
    if (nowMs - loggedMs < progressPeriodMs) return;
    loggedMs = nowMs;
    logger.info({ doneMiB: Math.round(doneBytes / 2 ** 20), elapsedMs: Math.round(nowMs - startedMs) }, message);
  };
}
