// Open-loop traffic: requests start at a fixed rate whether or not earlier ones have finished, as real clients' do.
import type { Clock } from "@triarch/base";
import { ApiError, TransportError } from "@triarch/client";
import { messageOf } from "@triarch/reporting";

/** No request starts while this many are in flight, or once `samplesMax` have been made. */
const inFlightMax = 64;
const samplesMax = 50_000;

export interface Sample {
  readonly id: number;
  readonly startMs: number;
  readonly endMs: number;
  /** `rejected`: certainly without effect. */
  readonly outcome: "ok" | "rejected" | "unknown";
  readonly error?: string;
}

export class Traffic {
  /** In order of completion. */
  readonly samples: Sample[] = [];
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #timer: NodeJS.Timeout;

  constructor(clock: Clock, intervalMs: number, send: (id: number) => Promise<unknown>) {
    let started = 0;
    this.#timer = setInterval(() => {
      if (this.#inFlight.size >= inFlightMax || started >= samplesMax) return;
      const id = started++;
      const startMs = clock.nowMs();
      const request = send(id)
        .then(() => ({ outcome: "ok" }) as const, failureOf)
        .then((result) => this.samples.push({ id, startMs, endMs: clock.nowMs(), ...result }))
        .finally(() => this.#inFlight.delete(request));
      this.#inFlight.add(request);
    }, intervalMs);
  }

  /** Starts no more requests, and waits for those in flight. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
  }
}

export function failureOf(error: unknown): Pick<Sample, "outcome" | "error"> {
  const rejected =
    (error instanceof ApiError && error.code < 500) || (error instanceof TransportError && error.notSent);
  return { outcome: rejected ? "rejected" : "unknown", error: messageOf(error) };
}
