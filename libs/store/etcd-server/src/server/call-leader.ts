import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Consensus } from "./consensus.ts";
import { EtcdServerError } from "./errors.ts";
import type { LeaderWaiter } from "./leader-waiter.ts";
import { leaderRetryMs } from "./limits.ts";
import type { PeerCallName, PeerCalls, PeerRequest, PeerResponse } from "./peer-calls.ts";

export interface LeaderCallOptions {
  readonly memberId: bigint;
  readonly consensus: Consensus;
  readonly leader: LeaderWaiter;
  readonly peerCalls: PeerCalls;
  readonly clock: Clock;
  readonly timeoutMs: number;
}

export interface LeaderCall<N extends PeerCallName> {
  readonly name: N;
  readonly request: PeerRequest<N>;
  /** Serves the request if this member is the leader. */
  readonly serve: (request: PeerRequest<N>) => Promise<PeerResponse<N>>;
  /** The failures after which it is safe to repeat the request. */
  readonly retryOn: readonly EtcdServerError["failure"]["code"][];
}

/** Runs a request on the leader, locally or by forwarding it, and retries until `timeoutMs` has passed. */
export async function callLeader<N extends PeerCallName>(
  platform: Platform,
  { consensus, leader, clock, timeoutMs, peerCalls, memberId }: LeaderCallOptions,
  { name, request, serve, retryOn }: LeaderCall<N>,
): Promise<PeerResponse<N>> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    if (consensus.leader === 0n) await leader.known(deadlineMs);
    const leftMs = deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) throw new EtcdServerError({ code: "timeout", cause: "none" });
    const to = consensus.leader;
    try {
      if (to === memberId) return await serve(request);
      return await peerCalls.call({ consensus, to, name, body: request, timeoutMs: leftMs });
    } catch (error) {
      if (!(error instanceof EtcdServerError) || !retryOn.includes(error.failure.code)) throw error;
      await platform.timers.sleep(leaderRetryMs);
    }
  }
}
