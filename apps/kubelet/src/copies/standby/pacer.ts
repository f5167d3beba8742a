// Slows a long transfer down while it delays other traffic.
import type { Platform } from "@triarch/platform";
import { paceAfter, unlimitedPace } from "./standby-plan.ts";

const probeGapMs = 500;
/** A smaller transfer is over before it could do harm. */
export const pacedBytesMin = 8 * 2 ** 20;

export class Pacer {
  readonly #platform: Platform;
  readonly #probe: () => Promise<unknown>;
  readonly #signal: AbortSignal;
  #pace = unlimitedPace;
  #isProbing = false;
  /** Since the last probe. */
  #window: { readonly sinceMs: number; bytes: number };

  constructor(platform: Platform, probe: () => Promise<unknown>, signal: AbortSignal) {
    this.#platform = platform;
    this.#probe = probe;
    this.#signal = signal;
    this.#window = { sinceMs: platform.clock.monotonicMs(), bytes: 0 };
  }

  /** Before the first bytes are read, it measures the path at rest. */
  async measure(): Promise<void> {
    const { clock } = this.#platform;
    const startedMs = clock.monotonicMs();
    this.#isProbing = true;
    // A failure says nothing of the delay, and ends the transfer itself if it lasts.
    await this.#probe().catch(() => undefined);
    const nowMs = clock.monotonicMs();
    const seenBytesPerMs = this.#window.bytes / (nowMs - this.#window.sinceMs + 1);
    this.#pace = paceAfter(this.#pace, { tookMs: nowMs - startedMs, seenBytesPerMs });
    this.#window = { sinceMs: nowMs, bytes: 0 };
    this.#isProbing = false;
  }

  async pass(bytes: number): Promise<void> {
    const { clock, timers } = this.#platform;
    const elapsedMs = clock.monotonicMs() - this.#window.sinceMs;
    this.#window.bytes += bytes;
    if (!this.#isProbing && elapsedMs >= probeGapMs) void this.measure();
    const aheadMs = this.#window.bytes / this.#pace.bytesPerMs - elapsedMs;
    if (aheadMs >= 5) await timers.sleep(aheadMs, { signal: this.#signal });
  }
}
