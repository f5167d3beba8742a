import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf, nextBackoffMs } from "@triarch/base";
import type { Component } from "@triarch/client";

const retryFirstMs = 200;
const retryMaxMs = 10_000;
/** Changes within this time after a sync are handled together. */
const pauseMs = 20;
/** Periodic runs are spaced out to take at most this share of the time, up to the maximum period. */
const periodicShareMax = 0.03;
const periodMaxMs = 60_000;

interface SyncLoopOptions {
  readonly fixedPeriod?: boolean;
  /** While it is false, the periodic runs wait for `wake`. An idle process spends most of its time on waking up. */
  readonly hasWork?: () => boolean;
}

/** Runs a sync function on request and periodically, one call at a time, with back-off after failures. */
export class SyncLoop {
  readonly #name: string;
  readonly #periodMs: number;
  readonly #periodMaxMs: number;
  readonly #sync: (periodic: boolean) => Promise<void>;
  readonly #hasWork: () => boolean;
  #requested = new AbortController();
  #isIdle = false;
  /** Undefined after a successful sync. */
  problem: string | undefined = "not synced yet";

  constructor(
    name: string,
    periodMs: number,
    sync: (periodic: boolean) => Promise<void>,
    { fixedPeriod = false, hasWork = () => true }: SyncLoopOptions = {},
  ) {
    this.#periodMaxMs = fixedPeriod ? periodMs : periodMaxMs;
    this.#name = name;
    this.#periodMs = periodMs;
    this.#sync = sync;
    this.#hasWork = hasWork;
  }

  readonly request = (): void => this.#requested.abort("requested");

  /** `hasWork` may have changed. Unlike `request`, it never shortens the period. */
  readonly wake = (): void => {
    if (this.#isIdle && this.#hasWork()) this.request();
  };

  /** Returns when the component is stopped. */
  async run({ signal, clock, logger }: Pick<Component, "signal" | "clock" | "logger">): Promise<void> {
    signal.addEventListener("abort", this.request, { once: true });
    let retryMs = retryFirstMs;
    let dueAtMs = 0;
    while (!signal.aborted) {
      this.#requested = new AbortController();
      const startedAtMs = clock.monotonicMs();
      const periodic = startedAtMs >= dueAtMs;
      try {
        await this.#sync(periodic);
        this.problem = undefined;
        retryMs = retryFirstMs;
        const spacedMs =
          dueAtMs === 0 ? 0 : Math.min(this.#periodMaxMs, (clock.monotonicMs() - startedAtMs) / periodicShareMax);
        if (periodic) dueAtMs = clock.monotonicMs() + Math.max(this.#periodMs, spacedMs);
      } catch (error) {
        if (signal.aborted) return;
        this.problem = messageOf(error);
        logger.error({ error: this.problem, retryMs }, `failed to sync ${this.#name}`);
        dueAtMs = clock.monotonicMs() + retryMs;
        retryMs = nextBackoffMs(retryMs, { firstMs: retryFirstMs, maxMs: retryMaxMs });
      }
      const endedAtMs = clock.monotonicMs();
      await sleep(Math.max(0, dueAtMs - endedAtMs) + 2, this.#requested.signal);
      await this.#whileIdle();
      // The pause comes second, so that an idle loop wakes up once per period.
      const pauseLeftMs = endedAtMs + pauseMs - clock.monotonicMs();
      if (pauseLeftMs > 0) await sleep(pauseLeftMs, signal);
    }
  }

  async #whileIdle(): Promise<void> {
    const { signal } = this.#requested;
    this.#isIdle = !signal.aborted && this.problem === undefined && !this.#hasWork();
    if (this.#isIdle) await once(signal, "abort");
    this.#isIdle = false;
  }
}

/** Resolves after the delay, or as soon as the signal aborts. */
function sleep(delayMs: number, signal: AbortSignal): Promise<void> {
  return delay(delayMs, undefined, { signal }).catch(() => undefined);
}
