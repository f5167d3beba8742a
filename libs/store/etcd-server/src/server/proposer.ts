import { BytePool, type Clock } from "@triarch/base";
import { AuthError, type Identity } from "@triarch/etcd-auth";
import { InternalRaftRequest, type InternalRaftRequestInit } from "@triarch/etcd-proto";
import type { Platform } from "@triarch/platform";
import type { Caller } from "../auth/caller.ts";
import type { Consensus } from "./consensus.ts";
import { EtcdServerError } from "./errors.ts";
import type { Flusher } from "./flusher.ts";
import type { LeaderWaiter } from "./leader-waiter.ts";
import { pendingProposalsMax, droppedRetryMs, requestBytesMax, unflushedBytesMax } from "./limits.ts";
import { ProposalDropped, type PendingProposals } from "./pending-proposals.ts";
import { RequestIds } from "./request-ids.ts";

const consensusFailures: readonly string[] = ["timeout", "noLeader", "leaderChanged"];

/**
 * Turns a request into a log entry and waits until it is applied here.
 *
 * A proposal that certainly cannot be committed is retried once there is a leader, so elections and leadership
 * transfers delay writes instead of failing them. A proposal that may be in a log is never proposed again, and only
 * `PendingProposals` ends its wait.
 */
export class Proposer {
  readonly #platform: Platform;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #consensus: Consensus;
  readonly #pending: PendingProposals;
  readonly #leader: LeaderWaiter;
  readonly #flusher: Flusher;
  readonly #cluster: Caller;
  readonly #ids: RequestIds;
  readonly #entryBytes = new BytePool();
  /** Proposals that failed for lack of a leader or a quorum. */
  failures = 0;

  constructor(
    platform: Platform,
    options: {
      readonly memberId: bigint;
      readonly clock: Clock;
      readonly timeoutMs: number;
      readonly consensus: Consensus;
      readonly pending: PendingProposals;
      readonly leader: LeaderWaiter;
      readonly flusher: Flusher;
      /** The default caller, for requests that do not come from a client. */
      readonly cluster: Caller;
    },
  ) {
    this.#platform = platform;
    this.#clock = options.clock;
    this.#timeoutMs = options.timeoutMs;
    this.#consensus = options.consensus;
    this.#pending = options.pending;
    this.#leader = options.leader;
    this.#flusher = options.flusher;
    this.#cluster = options.cluster;
    this.#ids = new RequestIds(options.memberId, options.clock);
  }

  /** Allocates a request id for entries that are proposed elsewhere, such as membership changes. */
  nextRequestId(): bigint {
    return this.#ids.next();
  }

  /**
   * A request that was rejected because users or roles changed while it was in flight had no effect, and is retried
   * with the caller's current identity.
   *
   * @throws EtcdServerError; DecodeError if the request is nested too deeply; or the error from applying the request
   */
  async propose(request: InternalRaftRequestInit, caller = this.#cluster): Promise<unknown> {
    const deadlineMs = this.#clock.monotonicMs() + this.#timeoutMs;
    for (;;) {
      const identity = caller.identity();
      try {
        return await this.#proposeFor(request, identity, deadlineMs);
      } catch (error) {
        if (error instanceof EtcdServerError && consensusFailures.includes(error.failure.code)) this.failures += 1;
        const retryable = error instanceof AuthError && isRetryable(error) && this.#clock.monotonicMs() < deadlineMs;
        if (!retryable || caller.identity().authRevision <= identity.authRevision) throw error;
      }
    }
  }

  async #proposeFor(request: InternalRaftRequestInit, identity: Identity, deadlineMs: number): Promise<unknown> {
    const waiting = this.#pending.size + this.#leader.size;
    if (this.#flusher.unflushedBytes > unflushedBytesMax || waiting >= pendingProposalsMax) {
      throw new EtcdServerError({ code: "tooManyRequests" });
    }
    const id = this.#ids.next();
    const data = InternalRaftRequest.encode({ ...request, header: { id, ...identity } }, this.#entryBytes);
    if (data.length > requestBytesMax) {
      throw new EtcdServerError({ code: "requestTooLarge", sizeBytes: data.length, limitBytes: requestBytesMax });
    }
    // An undecodable entry would crash every member that applies it, and again on every restart.
    InternalRaftRequest.decode(data);
    for (;;) {
      if (this.#consensus.leader === 0n) await this.#leader.known(deadlineMs);
      const { term } = this.#consensus;
      try {
        return await this.#proposeOnce(id, data);
      } catch (error) {
        if (!(error instanceof ProposalDropped)) throw error;
        if (this.#clock.monotonicMs() >= deadlineMs)
          throw error.cause instanceof EtcdServerError
            ? error.cause
            : new EtcdServerError({ code: "noLeader" }, { cause: error });
        // Only retries within one term could spin, so a new leader gets the proposal immediately.
        if (this.#consensus.term === term) await this.#platform.timers.sleep(droppedRetryMs);
      }
    }
  }

  #proposeOnce(id: bigint, data: Uint8Array): Promise<unknown> {
    const { term } = this.#consensus;
    const outcome = this.#consensus.propose(data);
    switch (outcome) {
      case "accepted":
        return this.#pending.add(id, term, { termIsExact: true });
      case "noLeader":
        throw new ProposalDropped(outcome);
      case "overloaded":
        throw new EtcdServerError({ code: "tooManyRequests" });
      case "stopped":
        throw new EtcdServerError({ code: "stopped" });
    }
  }
}

/** The caller's identity was resolved before users or roles changed, or before authentication was enabled. */
function isRetryable({ failure }: AuthError): boolean {
  return failure.code === "oldRevision" || failure.code === "userEmpty";
}
