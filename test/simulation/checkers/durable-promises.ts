import type { Message } from "@triarch/raft";
import type { WalReplay } from "@triarch/wal";
import type { Observer, Sender } from "../cluster/observer.ts";
import type { Report } from "./report.ts";

/**
 * Checks that votes and append acknowledgements are sent only after the state behind them would survive a power cut.
 */
export class DurablePromises implements Observer {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  onSend(sender: Sender, messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.reject) continue;
      if (message.type === "MsgAppResp" && message.index > 0) this.#requireSynced(sender, message);
      if (message.type === "MsgVoteResp") this.#requireVote(sender, message);
    }
  }

  #requireSynced({ process, hasUnsyncedLog }: Sender, { index, term }: Message): void {
    if (!hasUnsyncedLog) return;
    const subject = `member ${process.memberId.toString()}`;
    this.#report("durablePromises", `${subject} acknowledges ${index} in term ${term} while its log is not synced`);
  }

  #requireVote(sender: Sender, message: Message): void {
    this.#requireSynced(sender, message);
    const { memberId } = sender.process;
    void sender.readLog("durable").then(
      (log) => this.#checkVote(memberId, log, message),
      () => undefined, // Other checkers report an unreadable log.
    );
  }

  #checkVote(memberId: bigint, { hardState }: WalReplay, { to, term }: Message): void {
    if (hardState.term > term || (hardState.term === term && hardState.vote === to)) return;
    const found = `term ${hardState.term}, vote ${hardState.vote.toString()}`;
    const vote = `votes for ${to.toString()} in term ${term}`;
    this.#report("durablePromises", `member ${memberId.toString()} ${vote}; its disk says ${found}`);
  }
}
