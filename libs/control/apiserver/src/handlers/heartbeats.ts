// Streams readiness to subscribed clients, so that they need not poll /readyz. One timer serves all of them.
// Heartbeats are sent at multiples of the period on the wall clock, so a client receives those of all servers together
// and wakes up less often. A wrong clock only loses that saving.
import { heartbeatPeriodMs, heartbeatsContentType } from "@triarch/apimachinery";
import type { Clock, Timer, Timers } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { HealthCheck } from "@triarch/telemetry";
import type { StreamResponse, StreamSink } from "../request/response.ts";

/** A quarter of the server's streams. Further clients get the ordinary response, and keep polling. */
export const subscribersMax = 5_000;
const heartbeat = Uint8Array.of(0x0a);
/** A timer can fire slightly early, which must not cause a second heartbeat for the same multiple. */
const earlyMaxMs = 5;

export class HeartbeatStreams {
  readonly #checks: readonly HealthCheck[];
  readonly #timers: Timers;
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #periodMs: number;
  readonly #sinks = new Set<StreamSink>();
  #timer: Timer | undefined;

  constructor(
    platform: Platform,
    checks: readonly HealthCheck[],
    timers: Timers,
    clock: Pick<Clock, "nowMs"> = platform.clock,
  ) {
    this.#checks = checks;
    this.#timers = timers;
    this.#clock = clock;
    this.#periodMs = heartbeatPeriodMs * platform.tickScale;
  }

  /** Undefined when this server is not ready, or has too many subscribers. */
  subscribe(): StreamResponse | undefined {
    if (this.#sinks.size >= subscribersMax || !this.#isReady()) return undefined;
    return { kind: "stream", contentType: heartbeatsContentType, run: (sink) => this.#add(sink) };
  }

  /** Ends all streams, which makes their clients probe at once. */
  endAll(): void {
    for (const sink of this.#sinks) this.#end(sink);
  }

  #add(sink: StreamSink): void {
    if (sink.signal.aborted) return sink.end();
    this.#sinks.add(sink);
    sink.signal.addEventListener("abort", () => this.#end(sink), { once: true });
    if (this.#timer === undefined) this.#schedule();
  }

  #schedule(): void {
    const sinceMultipleMs = ((this.#clock.nowMs() + earlyMaxMs) % this.#periodMs) - earlyMaxMs;
    this.#timer = this.#timers.after(this.#periodMs - sinceMultipleMs, () => this.#sendHeartbeats());
  }

  #sendHeartbeats(): void {
    if (!this.#isReady()) return this.endAll();
    this.#schedule();
    for (const sink of this.#sinks) {
      const isReading = sink.write(heartbeat);
      if (!isReading) this.#end(sink);
    }
  }

  #end(sink: StreamSink): void {
    if (!this.#sinks.delete(sink)) return;
    sink.end();
    if (this.#sinks.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #isReady(): boolean {
    return this.#checks.every((condition) => condition.check() === undefined);
  }
}
