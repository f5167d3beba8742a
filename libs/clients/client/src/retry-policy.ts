// When a failed request is sent again.
import { backoffDelayMs, type Clock, type Rng } from "@triarch/base";

const backoffFirstMs = 20;
const backoffMaxMs = 500;
/** The budget absorbs the failover of every request in flight, then allows 10 retries per second and 1 per 5 successes. */
const tokensMax = 200;
const tokensPerMs = 10 / 1_000;
const tokensPerSuccess = 0.2;
/** No retry starts this close to the deadline, or within the last tenth of a timeout below one second. */
const retryMarginMs = 100;

/** A retry that the deadline cuts off would replace a known rejection, and its cause, with an unknown outcome. */
export function hasTimeToRetry(time: { readonly remainingMs: number; readonly timeoutMs: number }): boolean {
  return time.remainingMs >= Math.min(retryMarginMs, time.timeoutMs / 10);
}

/** The wait after every server has failed `round` + 1 times. It is never shorter than the server's Retry-After. */
export function backoffMs(round: number, retryAfterMs: number, rng: Rng): number {
  const exponentialMs = backoffDelayMs(round, { firstMs: backoffFirstMs, maxMs: backoffMaxMs }) * (0.5 + rng.next());
  return Math.max(exponentialMs, retryAfterMs * (1 + rng.next() / 4));
}

/** A token bucket shared by all requests of a client, so that retries cannot multiply the load on a failing cluster. */
export class RetryBudget {
  readonly #clock: Clock;
  #tokens = tokensMax;
  #refilledAtMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#refilledAtMs = clock.monotonicMs();
  }

  /** A retry that succeeds gets its token back, so a backlog clears quickly once the cluster has recovered. */
  succeeded(attempt: { readonly wasRetry: boolean }): void {
    this.#add(tokensPerSuccess + (attempt.wasRetry ? 1 : 0));
  }

  /** Takes the token for one retry; false when there is none. */
  trySpend(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#add((nowMs - this.#refilledAtMs) * tokensPerMs);
    this.#refilledAtMs = nowMs;
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  #add(tokens: number): void {
    this.#tokens = Math.min(tokensMax, this.#tokens + tokens);
  }
}
