/**
 * Stops a member whose log belongs to an abandoned history. A reverted member has forgotten votes and acknowledgements,
 * so it stops at the first evidence. Of two members that have diverged, either may be the one to keep: they reject each
 * other, and only one that finds no leader among the remaining members stops.
 */
import type { Clock } from "@triarch/base";
import type { MemberId, Message, RawNode } from "@triarch/raft";
import type { HistorySummary } from "../history/evidence.ts";
import type { MemberHistory } from "../history/member-history.ts";
import type { HistoryExchange } from "../transport/handshake.ts";
import { AbandonedLogError } from "../types.ts";

/** Election timeouts without a leader, after which a member that has diverged from a peer stops. */
const leaderlessTimeoutsMax = 20;

interface GuardParts {
  readonly raw: RawNode;
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  readonly onAbandoned: (error: AbandonedLogError) => void;
}

export class RevertGuard {
  readonly #parts: GuardParts;
  #leaderlessSinceMs: number;

  constructor(parts: GuardParts) {
    this.#parts = parts;
    this.#leaderlessSinceMs = parts.clock.monotonicMs();
  }

  leaderChanged(leader: MemberId): void {
    this.#leaderlessSinceMs = leader === 0n ? this.#parts.clock.monotonicMs() : Infinity;
  }

  /**
   * Finds the evidence in Raft's own messages, which peers of every release send. A heartbeat commits only what this
   * member has acknowledged, and a follower acknowledges only what its leader has, or what is committed.
   * @throws AbandonedLogError
   */
  check({ type, from, term, commit, index, reject }: Message): void {
    const { raw } = this.#parts;
    const known = type === "MsgHeartbeat" ? commit : type === "MsgAppResp" && !reject ? index : 0;
    if (known <= raw.lastIndex) return;
    if (type === "MsgAppResp" && (raw.status().role !== "leader" || raw.status().term !== term)) return;
    const text = `knows of entry ${known}, but this member's log ends at ${raw.lastIndex}`;
    throw new AbandonedLogError("reverted", from, text);
  }

  exchangeOf(history: MemberHistory): HistoryExchange {
    return {
      summaryFor: (peer) => history.summaryFor(peer),
      rejectionReason: (peer, summary) => this.#rejectionReason(history, peer, summary),
      announcement: () => history.announcement(),
      heard: (peer, announcement) => history.heard(peer, announcement),
    };
  }

  #rejectionReason(history: MemberHistory, peer: MemberId, summary: HistorySummary | undefined): string {
    const { clock, electionTimeoutMs, onAbandoned } = this.#parts;
    const verdict = history.compare(peer, summary);
    if (verdict === "same") return "";
    if (verdict === "reverted")
      onAbandoned(new AbandonedLogError("reverted", peer, "has seen this member in a later state than its disk has"));
    if (verdict !== "diverged") return "the disk of one of the two members was reverted to an earlier state";
    if (clock.monotonicMs() - this.#leaderlessSinceMs > leaderlessTimeoutsMax * electionTimeoutMs)
      onAbandoned(new AbandonedLogError("diverged", peer, "has another history, and this member finds no leader"));
    return "the two members have different histories";
  }
}
