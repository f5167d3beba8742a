// Which failures of a review webhook are retried, and when. The numbers are kube-apiserver's.
import type { Platform } from "@triarch/platform";
import { HttpStatusError } from "./request-json.ts";

const attemptsMax = 5;
const firstDelayMs = 500;
const delayFactor = 1.5;
const jitterPercentMax = 20;
const retryAfterSecondsMax = 30;

/** @param signal the review's deadline, which also ends the retries @throws the last error of `send` */
export async function withRetries<T>(platform: Platform, send: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      const delayMs = attempt < attemptsMax ? retryDelayMs(error, attempt) : undefined;
      if (delayMs === undefined) throw error;
      const jitter = 1 + platform.random.int(jitterPercentMax + 1) / 100;
      await platform.timers.sleep(delayMs * jitter, { signal }).catch(() => undefined); // checked below
      if (signal.aborted) throw error;
    }
  }
}

/** @returns undefined if the failure is not transient */
function retryDelayMs(error: unknown, attempt: number): number | undefined {
  const backoffMs = firstDelayMs * delayFactor ** (attempt - 1);
  if (error instanceof HttpStatusError) {
    const { statusCode, retryAfterSeconds } = error;
    if (retryAfterSeconds !== undefined && (statusCode === 429 || statusCode >= 500))
      return Math.min(retryAfterSeconds, retryAfterSecondsMax) * 1000;
    return [429, 500, 504].includes(statusCode) ? backoffMs : undefined;
  }
  const { code } = error as NodeJS.ErrnoException;
  if (code !== "ECONNRESET" && code !== "EPIPE") return undefined;
  // The webhook may have closed an idle connection just as it was reused.
  return attempt === 1 ? 0 : backoffMs;
}
