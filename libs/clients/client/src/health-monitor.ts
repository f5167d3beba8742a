// Failure detection for the client and the TCP balancer. Every server has at most one probe in flight. The longer that
// probe goes without a response, the more work is moved off the server, starting with what is cheapest to move.
// The limits are those of a LAN. A distant server also has the time to repeat a lost packet (ADR 30).
import { lossAllowanceMs, type Clock, type Rng, type Timer } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { Balancer, isHealthy, type Server } from "./balancer.ts";
import { Congestion } from "./congestion.ts";
import { Heartbeats, type Subscribe } from "./heartbeats.ts";
import { ServerDistance } from "./server-distance.ts";

/** Ready, not ready (starting or draining), or running without a quorum. */
export type ProbeResult = boolean | "noQuorum";

/** Work in flight: a request that can be sent again, a stream that can be resumed, or something that would be lost. */
export type WorkKind = "retryable" | "resumable" | "unrepeatable";

/** How long a server may be silent before each kind of work leaves it, provided that another server is healthy. */
const patienceMs: Readonly<Record<WorkKind, number>> = { retryable: 150, resumable: 450, unrepeatable: 2_000 };
/** Silence is counted in ticks, so that a pause of this process is not blamed on a server. */
const tickMs = 50;
/** The silence limits grow by the slowest recent probe, up to this much. Under overload, moving work only adds load. */
const slackMaxMs = 1_500;
const slackHalfLifeMs = 3_000;
/** A server that stays unready for longer than a graceful shutdown takes loses its work. */
const drainMaxMs = 15_000;
const probeIntervalMsDefault = 500;
/** On a LAN, a request or a handshake that takes this long triggers a probe of its server. */
const slowMs = 75;
/** A write goes to its server, on to the leader, and to a follower. */
const writeRoundTrips = 3;
/** A server whose heartbeats are on time is still probed this often, which keeps the probe's connection open. */
const quietProbeIntervalMs = 20_000;

interface Work {
  readonly kind: () => WorkKind;
  readonly abort: (reason: Error) => void;
}

interface Observation {
  readonly work: Set<Work>;
  readonly heartbeats: Heartbeats | undefined;
  readonly distance: ServerDistance;
  probing: boolean;
  probedAtMs: number;
  /** The age of the current probe, and the time since any response. */
  probeMs: number;
  silentMs: number;
  unreadySinceMs: number | undefined;
  healthy: boolean;
  /** Its unrepeatable work has been aborted, and it has not been ready since. */
  lost: boolean;
}

export interface HealthMonitorOptions {
  readonly clock: Clock;
  readonly rng: Rng;
  /** Must settle eventually. A rejection ejects the server; three in a row abort all of its work. */
  readonly probe: (url: string) => Promise<ProbeResult>;
  /** Whether the server accepts a TCP connection. Must settle. Without it, every server counts as local. */
  readonly knock?: ((url: string) => Promise<boolean>) | undefined;
  /** Default 500 ms. */
  readonly probeIntervalMs?: number | undefined;
  /** When set, heartbeats replace the periodic probes of a healthy server. */
  readonly subscribe?: Subscribe | undefined;
  readonly onChange?: ((url: string, healthy: boolean) => void) | undefined;
  /** A probe is overdue, and the server gets no new work. `onChange` follows only if that lasts. */
  readonly onSuspicion?: ((url: string) => void) | undefined;
  /** Even unrepeatable work leaves this server for another. Called once, until it has been ready again. */
  readonly onLost?: ((url: string) => void) | undefined;
}

/** Probes the servers, keeps `balancer` informed, and aborts work that is stuck on a failed server. */
export class HealthMonitor {
  readonly #platform: Platform;
  readonly balancer: Balancer;
  readonly #options: HealthMonitorOptions;
  readonly #probeIntervalMs: number;
  readonly #observations = new Map<Server, Observation>();
  readonly #congestion = new Congestion();
  #slowest = { latencyMs: 0, atMs: 0 };
  #timer: Timer | undefined;
  #closed = false;

  constructor(platform: Platform, urls: readonly string[], options: HealthMonitorOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#probeIntervalMs = options.probeIntervalMs ?? probeIntervalMsDefault * platform.tickScale;
    this.balancer = new Balancer(urls, options);
  }

  /** Call `probeSoon` for a request or a handshake that has taken this long. */
  get slowAfterMs(): number {
    let farthestMs = 0;
    for (const { distance } of this.#observations.values()) farthestMs = Math.max(farthestMs, distance.ms);
    return slowMs + writeRoundTrips * farthestMs;
  }

  /** Begins periodic probes. Calling it again has no effect. */
  start(): void {
    if (!this.#closed) this.#timer ??= this.#platform.timers.poll(this.#probeIntervalMs, () => this.#round());
  }

  /** Registers work in flight on `server`. Call the result when the work has ended. */
  track(server: Server, abort: Work["abort"], kind: Work["kind"]): () => void {
    const { work } = this.#observationOf(server);
    const entry = { kind, abort };
    work.add(entry);
    server.inflight += 1;
    return () => {
      if (work.delete(entry)) server.inflight -= 1;
    };
  }

  /** A response arrived, so the server is not hung, however slow its probe is. */
  heardFrom(server: Server): void {
    this.#observationOf(server).silentMs = 0;
  }

  /** A connection failed. The server gets no new work until it responds to a probe. */
  suspect(server: Server): void {
    server.suspected = true;
    this.#report(server);
    this.probeSoon(server);
  }

  /** A request is slow: probes its server ahead of schedule, unless there is no other or that was just done. */
  probeSoon(server: Server): void {
    const sinceMs = this.#options.clock.monotonicMs() - this.#observationOf(server).probedAtMs;
    const spacingMs = tickMs + this.#congestion.probeSpacingMs;
    if (sinceMs >= spacingMs && this.balancer.servers.length > 1) void this.#probe(server);
  }

  /** Stops probing and aborts all work. */
  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    for (const [server, { heartbeats }] of this.#observations) {
      heartbeats?.cancel();
      this.#abort(server, Infinity, "the client was closed");
    }
  }

  #round(): void {
    for (const server of this.balancer.due()) {
      if (!this.#isCoveredByHeartbeats(server)) void this.#probe(server);
    }
    for (const [server, observation] of this.#observations) {
      if (this.balancer.servers.includes(server)) continue;
      observation.heartbeats?.cancel();
      const drained = this.#unreadyForMs(observation) >= drainMaxMs;
      if (observation.work.size === 0) this.#observations.delete(server);
      else this.#evacuate(server, drained ? Infinity : patienceMs.resumable, "it is no longer a server");
    }
  }

  /** On a saturated cluster probes continue, because their latency shows when the saturation ends. */
  #isCoveredByHeartbeats(server: Server): boolean {
    const { heartbeats, probedAtMs, distance } = this.#observationOf(server);
    if (distance.needsProbes) return false;
    if (heartbeats?.areOnTime !== true || !isHealthy(server) || this.#congestion.graceMs > 0) return false;
    return this.#options.clock.monotonicMs() - probedAtMs < quietProbeIntervalMs;
  }

  async #probe(server: Server): Promise<void> {
    const observation = this.#observationOf(server);
    if (observation.probing || this.#closed) return;
    observation.probing = true;
    observation.probeMs = 0;
    observation.probedAtMs = this.#options.clock.monotonicMs();
    const ticker = this.#platform.timers.every(tickMs, () => this.#onSilence(server, observation)).unref();
    const result = await this.#options.probe(server.url).catch(() => undefined);
    ticker.cancel();
    observation.probing = false;
    if (this.#closed) return;
    if (result === undefined) this.#onFailure(server);
    else this.#onResponse(server, observation, result);
    this.#report(server);
  }

  #onSilence(server: Server, observation: Observation): void {
    observation.probeMs += tickMs;
    observation.silentMs += tickMs;
    const overdueMs = observation.silentMs - this.#slackMs() - lossAllowanceMs(observation.distance.ms);
    if (overdueMs < patienceMs.retryable) return;
    const wasHealthy = isHealthy(server);
    server.suspected = true;
    if (wasHealthy) this.#options.onSuspicion?.(server.url);
    if (overdueMs >= patienceMs.resumable) this.#report(server);
    this.#evacuate(server, this.#discounted(overdueMs), `no response for ${observation.silentMs} ms`);
  }

  #onFailure(server: Server): void {
    const { signal } = server.silence;
    this.balancer.failed(server);
    this.#observationOf(server).heartbeats?.cancel();
    // The work is aborted even if no other server is healthy, because the connections may be half-open.
    if (signal.aborted) this.#abort(server, Infinity, "several health checks failed");
    else this.#evacuate(server, patienceMs.resumable, "its health check failed");
  }

  #onResponse(server: Server, observation: Observation, result: ProbeResult): void {
    const { distance, silentMs, probeMs, probedAtMs } = observation;
    distance.probeTook(this.#options.clock.monotonicMs() - probedAtMs);
    const latencyMs = Math.min(silentMs - distance.ms, slackMaxMs);
    if (server.failures === 0 && latencyMs > this.#slackMs()) {
      this.#slowest = { latencyMs, atMs: this.#options.clock.monotonicMs() };
    }
    this.#congestion.observe(Math.max(0, probeMs - distance.ms));
    observation.silentMs = 0;
    this.balancer.answered(server, result === true);
    if (result === true) {
      observation.unreadySinceMs = undefined;
      observation.lost = false;
      observation.heartbeats?.subscribe();
      return;
    }
    const unreadyMs = this.#unreadyForMs(observation);
    if (result === "noQuorum")
      this.#evacuate(server, this.#discounted(patienceMs.resumable + unreadyMs), "it has no quorum");
    else if (unreadyMs >= drainMaxMs) this.#evacuate(server, Infinity, "it is not ready");
  }

  /** On a saturated cluster work waits longer, because aborting a request closes its connection. */
  #discounted(overdueMs: number): number {
    return overdueMs - this.#congestion.graceMs;
  }

  #unreadyForMs(observation: Observation): number {
    const nowMs = this.#options.clock.monotonicMs();
    return nowMs - (observation.unreadySinceMs ??= nowMs);
  }

  #slackMs(): number {
    const ageMs = this.#options.clock.monotonicMs() - this.#slowest.atMs;
    return Math.floor(this.#slowest.latencyMs / 2 ** (ageMs / slackHalfLifeMs));
  }

  /** Aborts the work whose silence limit has passed, if another server can take it. */
  #evacuate(server: Server, overdueMs: number, reason: string): void {
    const isAlternative = (other: Server): boolean =>
      other !== server && isHealthy(other) && this.#observationOf(other).silentMs === 0;
    if (!this.balancer.servers.some(isAlternative)) return;
    this.#abort(server, overdueMs, reason);
    const observation = this.#observationOf(server);
    if (observation.lost || overdueMs < patienceMs.unrepeatable) return;
    observation.lost = true;
    this.#report(server);
    this.#options.onLost?.(server.url);
  }

  #abort(server: Server, overdueMs: number, reason: string): void {
    for (const work of [...this.#observationOf(server).work]) {
      if (overdueMs >= patienceMs[work.kind()]) work.abort(new Error(reason));
    }
  }

  #report(server: Server): void {
    const observation = this.#observationOf(server);
    if (observation.healthy === isHealthy(server)) return;
    observation.healthy = isHealthy(server);
    this.#options.onChange?.(server.url, observation.healthy);
  }

  #heartbeatsOf(server: Server): Heartbeats | undefined {
    const { subscribe, clock } = this.#options;
    if (subscribe === undefined) return undefined;
    return new Heartbeats(this.#platform, {
      url: server.url,
      subscribe,
      clock,
      timeoutMs: this.#probeIntervalMs,
      onHeartbeat: () => this.heardFrom(server),
      onMissing: () => void this.#probe(server),
    });
  }

  #observationOf(server: Server): Observation {
    let observation = this.#observations.get(server);
    if (observation === undefined) {
      const { clock, knock } = this.#options;
      observation = {
        work: new Set(),
        heartbeats: this.#heartbeatsOf(server),
        distance: new ServerDistance(clock, knock && (() => knock(server.url))),
        probing: false,
        probedAtMs: -Infinity,
        probeMs: 0,
        silentMs: 0,
        unreadySinceMs: undefined,
        healthy: true,
        lost: false,
      };
      this.#observations.set(server, observation);
    }
    return observation;
  }
}
