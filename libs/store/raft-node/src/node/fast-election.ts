/**
 * Faster than timeouts where the operating system tells us: when a connection of the leader ends, its process is most
 * likely dead. This member then follows nobody (otherwise check-quorum peers would go on waiting for the leader) and
 * tries a pre-vote after a short random wait; a leader that lives after all keeps its office, because peers that hear
 * it refuse, and its next heartbeat is followed again. The same starts a new cluster, once a quorum is connected.
 *
 * Having no leader is also what an election that goes well looks like, and a campaign would cost it a term. So attempts
 * end as soon as a leader is known, and a member that has just voted for another lets one attempt pass.
 *
 * Bound: `fastElectionAttemptsMax` attempts; then ordinary election timeouts take over.
 */
import type { Rng, Timer, Timers } from "@triarch/base";
import type { MemberId, RaftStatus } from "@triarch/raft";
import { fastElectionAttemptsMax, fastElectionStaggerMs } from "../limits.ts";

export interface FastElectionOptions {
  /** False: lease reads rely on the leader not being forgotten. */
  readonly enabled: boolean;
  /** Between attempts, and for a living leader to be heard after the start. */
  readonly patienceMs: number;
  readonly rng: Rng;
  readonly timers: Timers;
  readonly status: () => Pick<RaftStatus, "id" | "leader" | "term" | "vote">;
  readonly forgetLeader: () => void;
  readonly campaign: () => void;
}

export class FastElection {
  readonly #options: FastElectionOptions;
  #timer: Timer | undefined;
  #attempts = 0;

  constructor(options: FastElectionOptions) {
    this.#options = options;
  }

  peerLost(peer: MemberId): void {
    const { enabled, status, forgetLeader } = this.#options;
    if (!enabled || peer !== status().leader) return;
    forgetLeader();
    this.#begin(0);
  }

  quorumConnected(): void {
    if (this.#options.enabled && this.#options.status().leader === 0n) this.#begin(this.#options.patienceMs);
  }

  leaderChanged(leader: MemberId): void {
    if (leader !== 0n) this.stop();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #begin(waitMs: number): void {
    this.#attempts = 0;
    if (this.#timer === undefined || waitMs === 0) this.#schedule(waitMs);
  }

  #schedule(waitMs: number): void {
    this.stop();
    const { timers, rng, status } = this.#options;
    const { term } = status();
    this.#timer = timers.after(waitMs + rng.next() * fastElectionStaggerMs, () => this.#attempt(term));
  }

  #attempt(termBeforeWait: number): void {
    this.#timer = undefined;
    const { id, leader, term, vote } = this.#options.status();
    if (leader !== 0n) return;
    const hasJustVotedForAnother = term > termBeforeWait && vote !== 0n && vote !== id;
    if (!hasJustVotedForAnother) this.#options.campaign();
    this.#attempts += 1;
    if (this.#attempts < fastElectionAttemptsMax) this.#schedule(this.#options.patienceMs);
  }
}
