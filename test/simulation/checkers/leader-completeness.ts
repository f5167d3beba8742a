import type { Message } from "@triarch/raft";
import type { WalReplay } from "@triarch/wal";
import type { Observer, Sender } from "../cluster/observer.ts";
import type { AgreedLog } from "./agreed-log.ts";
import type { Report } from "./report.ts";

/** Checks that a new leader's log contains every entry that was committed before its term. */
export class LeaderCompleteness implements Observer {
  readonly #report: Report;
  readonly #agreed: AgreedLog;
  readonly #checked = new Set<number>();

  constructor(report: Report, agreed: AgreedLog) {
    this.#report = report;
    this.#agreed = agreed;
  }

  onSend(sender: Sender, messages: readonly Message[]): void {
    const message = messages.find(({ type }) => type === "MsgApp" || type === "MsgHeartbeat");
    if (message === undefined || this.#checked.has(message.term)) return;
    this.#checked.add(message.term);
    const committed = [...this.#agreed.entryTerms()].filter(([, term]) => term < message.term);
    const subject = `member ${message.from.toString()}, leader of term ${message.term},`;
    void sender.readLog("seen").then(
      (log) => this.#check(subject, log, committed),
      () => undefined, // Other checkers report an unreadable log.
    );
  }

  #check(subject: string, { snapshot, entries }: WalReplay, committed: readonly (readonly [number, number])[]): void {
    const terms = new Map(entries.map(({ index, term }) => [index, term]));
    for (const [index, term] of committed) {
      if (index <= snapshot.index && !terms.has(index)) continue; // In the snapshot.
      const found = terms.get(index);
      if (found === term) continue;
      const instead = found === undefined ? "lacks it" : `has one of term ${found}`;
      this.#report("leaderCompleteness", `entry ${index} of term ${term} is committed; ${subject} ${instead}`);
      return;
    }
  }
}
