import type { ConfState, MemberId, Message } from "@triarch/raft";
import type { SnapshotMeta } from "@triarch/raft-node";
import type { Observer, Sender } from "../cluster/observer.ts";
import type { SimProcess } from "../world/process.ts";
import { isQuorum } from "./quorums.ts";
import type { Report } from "./report.ts";

/** The observed state of one term's leader. */
interface TermLog {
  /** The leader's commit index when it was elected. */
  readonly base: number;
  /** The index of the leader's first entry in its own term. */
  firstOwn: number;
  highestCommit: number;
  readonly acknowledged: Map<MemberId, number>;
}

/** A commit may have been decided under a recently replaced configuration, so a few are kept. */
const confStatesKept = 3;

/**
 * Checks that each new commit index of a leader was acknowledged in its term by a quorum that includes the leader, and
 * is not below its own first entry: entries of earlier terms commit only together with one of the current term.
 */
export class CommitQuorum implements Observer {
  readonly #report: Report;
  readonly #terms = new Map<number, TermLog>();
  readonly #acknowledged = new Map<number, Map<MemberId, number>>();
  readonly #confStates = new Map<MemberId, ConfState[]>();

  constructor(report: Report) {
    this.#report = report;
  }

  onConfChanged({ memberId }: SimProcess, _index: number, confState: ConfState): void {
    this.#recordConfState(memberId, confState);
  }

  onInstalled({ memberId }: SimProcess, { confState }: SnapshotMeta): void {
    this.#recordConfState(memberId, confState);
  }

  onSend(sender: Sender, messages: readonly Message[]): void {
    for (const message of messages) {
      const { type, term, from, index, reject } = message;
      if (type === "MsgAppResp" && !reject) {
        const ofTerm = this.#acknowledgedIn(term);
        ofTerm.set(from, Math.max(ofTerm.get(from) ?? 0, index));
      } else if (type === "MsgApp") this.#appends(sender, message);
    }
  }

  #appends(sender: Sender, { from, term, commit, entries }: Message): void {
    let known = this.#terms.get(term);
    if (known === undefined) {
      const acknowledged = this.#acknowledgedIn(term);
      known = { base: commit, firstOwn: Number.POSITIVE_INFINITY, highestCommit: commit, acknowledged };
      this.#terms.set(term, known);
    }
    const own = entries.find((entry) => entry.term === term);
    if (own !== undefined) known.firstOwn = Math.min(known.firstOwn, own.index);
    if (commit <= known.highestCommit) return;
    known.highestCommit = commit;
    const subject = `member ${from.toString()}, leader of term ${term},`;
    if (commit < known.firstOwn) {
      this.#report("commitQuorum", `${subject} commits ${commit}, before its own first entry ${known.firstOwn}`);
    }
    const holders = new Set([from]);
    for (const [id, index] of known.acknowledged) if (index >= commit) holders.add(id);
    const now = sender.node?.status().confState;
    const confStates = [...(this.#confStates.get(from) ?? []), ...(now === undefined ? [] : [now])];
    if (now === undefined || confStates.some((confState) => isQuorum(confState, holders))) return;
    this.#report("commitQuorum", `${subject} commits ${commit}, which ${[...holders].map(String).join(" ")} hold`);
  }

  #acknowledgedIn(term: number): Map<MemberId, number> {
    let acknowledged = this.#acknowledged.get(term);
    if (acknowledged === undefined) {
      acknowledged = new Map<MemberId, number>();
      this.#acknowledged.set(term, acknowledged);
    }
    return acknowledged;
  }

  #recordConfState(memberId: MemberId, confState: ConfState): void {
    const confStates = this.#confStates.get(memberId) ?? [];
    this.#confStates.set(memberId, [...confStates, confState].slice(-confStatesKept));
  }
}
