// Renews the guard's Lease. While that fails, it asks the other guards to release the node.
import { once } from "node:events";
import { messageOf } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { guardTiming, type Offer, type Roster, type Witness } from "@triarch/failover";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { Enforcer } from "./enforcer.ts";
import { GuardLease } from "./guard-lease.ts";
import { starting, Survey } from "./survey.ts";
import type { Ask, WitnessResponse } from "./witness-port.ts";

export interface GuardOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly enforcer: Enforcer;
  readonly ask: Ask;
  readonly nodeName: string;
  readonly port: number;
  readonly leaseMs: number;
}

const retryMs = 300;
const askPauseMs = 500;
/** A guard that is stopping gives the API this many pauses, and then asks the witnesses too. */
const stoppingPausesMax = 3;
/** Of 1,000 witnesses, 500 silent ones then take two timeouts. */
const asksInFlightMax = 256;
/** The supervisor kills a process that has not stopped after 15 s. */
const withdrawMsMax = 6_000;
const obstacleLengthMax = 300;

export class Guard {
  readonly #platform: Platform;
  readonly #options: GuardOptions;
  readonly #lease: GuardLease;
  readonly #survey: Survey;
  #roster: Roster | undefined;
  #renewedAtMs: number;
  #isStopping = false;
  /** Reused while nothing changes. */
  #offer: Offer | undefined;

  constructor(platform: Platform, options: GuardOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#lease = new GuardLease(platform, options);
    this.#survey = new Survey(platform, options.ask);
    this.#renewedAtMs = options.enforcer.nowMs;
  }

  follow(roster: Roster | undefined): void {
    this.#roster = roster;
    if (roster !== undefined) this.#options.enforcer.withBond((bond) => bond.rosterSeen(roster));
  }

  /** Serves another guard. @param ending a run that it wants ended */
  testify(ending: string | undefined): WitnessResponse {
    if (ending !== undefined && ending === this.#lease.run) {
      this.#options.logger.info({}, "another node has lost the API, and is released");
      this.#lease.endRun();
    }
    return { node: this.#options.nodeName, run: this.#lease.run };
  }

  /** After the signal, it withdraws the node's commitment, so that its pods can run on without it. */
  async run(signal: AbortSignal): Promise<void> {
    const { timers } = this.#platform;
    const stopped = new AbortController();
    const loops = [this.#renewAll(signal, stopped.signal), this.#askWitnesses(signal, stopped.signal)];
    await Promise.race([signal.aborted || once(signal, "abort"), ...loops]);
    this.#isStopping = true;
    this.#lease.stop();
    const { enforcer } = this.#options;
    const deadlineMs = enforcer.nowMs + withdrawMsMax;
    while (!this.#hasWithdrawn() && enforcer.nowMs < deadlineMs) await timers.sleep(100);
    stopped.abort();
  }

  /** The others learn from the roster that this run has ended. Without the API, they have had the time to ask. */
  #hasWithdrawn(): boolean {
    const { enforcer, nodeName } = this.#options;
    if (enforcer.withBond(({ standing }) => standing) === "committed") return false;
    const isListed = this.#roster?.witnesses.some(({ node }) => node === nodeName) === true;
    return !isListed || enforcer.nowMs - this.#renewedAtMs > guardTiming.outageMs + withdrawMsMax;
  }

  async #renewAll(stopping: AbortSignal, stopped: AbortSignal): Promise<void> {
    const { enforcer, logger } = this.#options;
    let lastFailure: string | undefined;
    while (!stopped.aborted) {
      const startedAtMs = enforcer.nowMs;
      const failure = await this.#renew().then(() => undefined, messageOf);
      if (failure !== undefined && lastFailure === undefined)
        logger.warn({ error: failure }, "cannot renew the lease; retrying");
      lastFailure = failure;
      const pauseMs =
        failure === undefined && !this.#isStopping ? startedAtMs + guardTiming.renewMs - enforcer.nowMs : retryMs;
      const signal = this.#isStopping ? stopped : stopping;
      await this.#platform.timers.sleep(Math.max(1, pauseMs), { signal }).catch(() => undefined);
    }
  }

  async #renew(): Promise<void> {
    const { enforcer } = this.#options;
    await this.#lease.read(() => enforcer.beginEpoch());
    const wanted = this.#wanted();
    const sentAtMs = enforcer.nowMs;
    const offer = enforcer.withBond((bond) => bond.send(typeof wanted === "string" ? undefined : wanted, sentAtMs));
    // The bond has armed the watchdog and written the permit by now. If it could not, nothing is promised.
    const obstacle = enforcer.obstacle ?? (typeof wanted === "string" ? wanted : undefined);
    const sent = obstacle === undefined ? offer : undefined;
    await this.#lease.write({
      commitment: sent?.commitment,
      obstacle: obstacle === starting ? undefined : obstacle?.slice(0, obstacleLengthMax),
    });
    enforcer.withBond((bond) => bond.acknowledged(sent, sentAtMs));
    this.#renewedAtMs = enforcer.nowMs;
  }

  /** @returns the commitment that the node can make, or why it makes none */
  #wanted(): Offer | string {
    const { enforcer, nodeName, leaseMs } = this.#options;
    const roster = this.#roster;
    if (this.#isStopping) return "triarch was stopped there, which leaves containers running";
    if (enforcer.obstacle !== undefined) return enforcer.obstacle;
    // After a restore, a roster without this run may be of a generation that the store has lost.
    const isListed = roster?.witnesses.some(({ run }) => run === this.#lease.run) === true;
    if (roster === undefined || !isListed || !enforcer.knowsPods) return starting;
    const witnesses = roster.witnesses.filter(({ node }) => node !== nodeName);
    const witnessesNeeded = Math.max(1, Math.ceil(roster.nodeCount / 2));
    if (witnesses.length < witnessesNeeded)
      return `it needs ${witnessesNeeded} other nodes with a guard as witnesses, and has ${witnesses.length}`;
    const unreached = this.#survey.problem(witnesses);
    if (unreached !== undefined) return unreached;
    const { id: rosterId, generation } = roster;
    const commitment = {
      rosterId,
      generation,
      witnessesNeeded,
      leaseMs,
      stopMs: enforcer.stopMs,
      kept: enforcer.podsThatAre("kept"),
    };
    if (JSON.stringify(commitment) !== JSON.stringify(this.#offer?.commitment) || this.#offer === undefined)
      this.#offer = { commitment, witnesses };
    return this.#offer;
  }

  async #askWitnesses(stopping: AbortSignal, stopped: AbortSignal): Promise<void> {
    const { enforcer, ask } = this.#options;
    let outageSinceMs: number | undefined;
    let stoppingPauses = 0;
    const askOne = async (witness: Witness): Promise<void> => {
      const response = await ask(witness, witness.run);
      if (response !== undefined && response.run !== witness.run)
        enforcer.withBond((bond) => bond.runsEnded([witness]));
    };
    while (!stopped.aborted) {
      const untilOutageMs = this.#isStopping ? 0 : this.#renewedAtMs + guardTiming.outageMs - enforcer.nowMs;
      const signal = this.#isStopping ? stopped : stopping;
      await this.#platform.timers.sleep(Math.max(askPauseMs, untilOutageMs), { signal }).catch(() => undefined);
      if (stopped.aborted) return;
      const isOutage = enforcer.nowMs - this.#renewedAtMs >= guardTiming.outageMs;
      // A restore may follow, after which this run must not testify on a commitment of the past.
      if (isOutage && outageSinceMs !== this.#renewedAtMs) this.#lease.endRun();
      if (isOutage) outageSinceMs = this.#renewedAtMs;
      if (this.#isStopping) stoppingPauses++;
      if (!isOutage && stoppingPauses < stoppingPausesMax) continue;
      const witnesses = enforcer.withBond((bond) => bond.remainingWitnesses());
      // Each guard begins with another witness, so that none gets the calls of all at once.
      const first = this.#platform.random.int(Math.max(1, witnesses.length));
      const remaining = [...witnesses.slice(first), ...witnesses.slice(0, first)].values();
      const work = async (): Promise<void> => {
        for (const witness of remaining)
          if (enforcer.withBond(({ standing }) => standing) === "committed") await askOne(witness);
      };
      await Promise.all(Array.from({ length: Math.min(asksInFlightMax, witnesses.length) }, work));
    }
  }
}
