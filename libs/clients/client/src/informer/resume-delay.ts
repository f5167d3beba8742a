// How long an informer waits before it lists or watches again. Pure.
import type { Rng } from "@triarch/base";

/**
 * When an API server stops, hundreds of watches end at once. Their TLS handshakes would delay the election and the
 * retried writes on the other servers. So busy watches resume when an election is usually over, and those that have been
 * idle for `idleMs` later still, spread over a range.
 */
const idleMs = 3_000;
const busyResumeMs = { min: 120, spread: 80 } as const;
const idleResumeMs = { min: 200, spread: 600 } as const;

/** @param silentMs time since the last change, if a watch ended before its timeout */
export function resumeDelayMs(backoffMs: number, silentMs: number | undefined, rng: Rng): number {
  const jitteredMs = backoffMs * (0.5 + rng.next());
  if (silentMs === undefined) return jitteredMs;
  const { min, spread } = silentMs < idleMs ? busyResumeMs : idleResumeMs;
  return Math.max(jitteredMs, min + rng.next() * spread);
}
