import { fromByteString, type Clock, type Rng } from "@triarch/base";
import { LeaseKeepAliveResponse, LeaseTimeToLiveResponse } from "@triarch/etcd-proto";
import { LeaseError, pickLeaseId, type Lessor } from "@triarch/lease";
import type { Platform } from "@triarch/platform";
import type { Caller } from "../auth/caller.ts";
import type { AppliedWaiter } from "./applied-waiter.ts";
import { callLeader } from "./call-leader.ts";
import type { Consensus } from "./consensus.ts";
import { EtcdServerError, fromLeaseError } from "./errors.ts";
import type { LeaderWaiter } from "./leader-waiter.ts";
import type { PeerCalls } from "./peer-calls.ts";
import type { Proposer } from "./proposer.ts";

export interface LeaseRequestsOptions {
  readonly memberId: bigint;
  readonly lessor: Lessor;
  readonly proposer: Proposer;
  readonly consensus: Consensus;
  readonly applied: AppliedWaiter;
  readonly leader: LeaderWaiter;
  readonly peerCalls: PeerCalls;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly rng: Rng;
}

/** The target was not the leader or was unreachable, so another attempt may succeed. */
const retryOn = ["notLeader", "unreachable"] as const;

/**
 * Serves lease requests on any member. Grants and revokes go through the log. KeepAlive and TimeToLive need the
 * leader's clock, so a follower forwards them, and retries after a leader change until the request times out. Both are
 * safe to repeat.
 */
export class LeaseRequests {
  readonly #platform: Platform;
  readonly #options: LeaseRequestsOptions;

  constructor(platform: Platform, options: LeaseRequestsOptions) {
    this.#platform = platform;
    this.#options = options;
    options.peerCalls.serve("leaseKeepAlive", (request) => this.#renew(request));
    options.peerCalls.serve("leaseTimeToLive", (request) => this.#timeToLive(request));
  }

  /** @param request.id 0 to have an id generated */
  async grant(
    request: { readonly id: bigint; readonly ttl: number },
    caller: Caller,
  ): Promise<{
    readonly revision: number;
    readonly id: bigint;
    readonly ttl: number;
  }> {
    const { proposer, rng } = this.#options;
    const id = request.id === 0n ? pickLeaseId(rng) : request.id;
    const applied = await proposer.propose({ leaseGrant: { id, ttl: request.ttl } }, caller);
    return applied as { readonly revision: number; readonly id: bigint; readonly ttl: number };
  }

  async revoke(id: bigint, caller: Caller): Promise<{ readonly revision: number }> {
    return (await this.#options.proposer.propose({ leaseRevoke: { id } }, caller)) as { readonly revision: number };
  }

  /**
   * @returns the renewed TTL in seconds, or 0 if the lease does not exist
   * @throws EtcdServerError "noLeader" | "timeout" | "stopped"
   */
  async keepAlive(id: bigint): Promise<number> {
    const { ttl } = await callLeader(this.#platform, this.#options, {
      name: "leaseKeepAlive",
      request: { id },
      serve: (own) => this.#renew(own),
      retryOn,
    });
    return ttl;
  }

  /** Returns TTL -1 if the lease does not exist. @throws as `keepAlive` */
  async timeToLive(request: {
    readonly id: bigint;
    readonly keys: boolean;
  }): Promise<Pick<LeaseTimeToLiveResponse, "ttl" | "grantedTtl" | "keys">> {
    const { ttl, grantedTtl, keys } = await callLeader(this.#platform, this.#options, {
      name: "leaseTimeToLive",
      request,
      serve: (own) => this.#timeToLive(own),
      retryOn,
    });
    return { ttl, grantedTtl, keys };
  }

  /** Runs only on the leader. @throws EtcdServerError "notLeader" | "timeout" | "stopped" */
  async #renew({ id }: { readonly id: bigint }): Promise<LeaseKeepAliveResponse> {
    const { lessor, proposer } = this.#options;
    await this.#committedIsApplied();
    try {
      const { ttlSeconds, clearCheckpoint } = lessor.renew(id);
      if (clearCheckpoint) await proposer.propose({ leaseCheckpoint: { checkpoints: [{ id, remainingTtl: 0 }] } });
      return LeaseKeepAliveResponse.create({ id, ttl: ttlSeconds });
    } catch (error) {
      if (!(error instanceof LeaseError)) throw error;
      if (error.failure.code === "leaseNotFound") return LeaseKeepAliveResponse.create({ id, ttl: 0 });
      throw fromLeaseError(error);
    }
  }

  /** Runs only on the leader. @throws as `#renew` */
  async #timeToLive(request: { readonly id: bigint; readonly keys: boolean }): Promise<LeaseTimeToLiveResponse> {
    const { lessor } = this.#options;
    const { id } = request;
    await this.#committedIsApplied();
    if (!lessor.isPrimary) throw new EtcdServerError({ code: "notLeader" });
    const times = lessor.timeToLive(id);
    if (times === undefined) return LeaseTimeToLiveResponse.create({ id, ttl: -1 });
    const keys = request.keys ? times.keys.map(fromByteString) : [];
    return LeaseTimeToLiveResponse.create({ id, ttl: times.remainingSeconds, grantedTtl: times.grantedSeconds, keys });
  }

  /** Once this resolves, every lease whose grant any member has acknowledged exists here. */
  #committedIsApplied(): Promise<void> {
    const { consensus, applied } = this.#options;
    return applied.reached(consensus.status().commitIndex);
  }
}
