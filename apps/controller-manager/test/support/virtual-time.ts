// Time that advances only while the cluster is idle. A minute of back-off takes moments, and a slow machine cannot make
// a deadline expire early.
import { setTimeout as delay } from "node:timers/promises";
import { ManualClock, systemClock, systemTimers, type Timer, type Timers } from "@triarch/base";
import type { KubeClient } from "@triarch/client";

const tickMs = 100;
const methods = ["get", "list", "create", "update", "patch", "delete", "createSubresource", "raw"] as const;

/** A client whose requests, other than watches, pass through `around`. */
export function intercept(
  client: KubeClient,
  around: (send: () => Promise<unknown>, method: (typeof methods)[number], args: unknown[]) => Promise<unknown>,
): KubeClient {
  const wrapped = methods.map((method) => {
    const original = client[method].bind(client) as (...args: unknown[]) => Promise<unknown>;
    return [method, (...args: unknown[]) => around(() => original(...args), method, args)] as const;
  });
  return { ...client, ...Object.fromEntries(wrapped) };
}

/** One per process at a time: it replaces the wall clock of the in-process API server until `close`. */
export class VirtualTime extends ManualClock implements Timers {
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  readonly #realClock = { ...systemClock };
  #inFlight = 0;
  #activity = 0;
  #closed = false;

  constructor() {
    // Shortly before a full minute, so that a CronJob is due soon.
    super(Date.UTC(2030, 5, 1, 12, 0, 50));
    systemClock.nowMs = () => this.nowMs();
  }

  after(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.monotonicMs() + delayMs, run };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  every(intervalMs: number, run: () => void): Timer {
    const repeat = (): void => {
      timer = this.after(intervalMs, repeat);
      run();
    };
    let timer = this.after(intervalMs, repeat);
    return { cancel: () => timer.cancel() };
  }

  nextTurn(): Promise<void> {
    return systemTimers.nextTurn();
  }

  sleep(delayMs = tickMs): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  /** Time stands still while the returned client has a request in flight. */
  observe(client: KubeClient): KubeClient {
    return intercept(client, (send) => {
      this.#inFlight += 1;
      return send().finally(() => {
        this.#inFlight -= 1;
        this.#activity += 1;
      });
    });
  }

  /** Advances until `close`. */
  async run(): Promise<void> {
    let seen = -1;
    while (!this.#closed) {
      await this.nextTurn();
      if (this.#inFlight > 0 || seen !== this.#activity) {
        seen = this.#activity;
        // Several turns of the event loop, in which the watch events of the last write arrive.
        for (let turn = 0; turn < 4; turn++) await delay(2);
        continue;
      }
      this.advance(tickMs);
      for (const timer of [...this.#timers])
        if (timer.atMs <= this.monotonicMs() && this.#timers.delete(timer)) timer.run();
      await delay(1);
    }
  }

  close(): void {
    this.#closed = true;
    Object.assign(systemClock, this.#realClock);
  }
}
