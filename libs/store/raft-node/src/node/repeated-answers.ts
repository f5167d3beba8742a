import type { MemberId, Message } from "@triarch/raft";

/**
 * Leaves out what tells a leader nothing. Each commit is two appends for a follower: one with the entries, and one without
 * that brings the news of the commit. The answer to the second repeats the one to the first.
 *
 * Only one answer in a row is left out: a leader that asks again has not heard the first, and gets the next.
 */
export class RepeatedAnswers {
  #last: { readonly to: MemberId; readonly term: number; readonly index: number } | undefined;

  /** @returns those to send */
  withoutRepeated(messages: readonly Message[]): readonly Message[] {
    return messages.some(isAnswer)
      ? messages.filter((message) => !isAnswer(message) || this.#tells(message))
      : messages;
  }

  #tells({ to, term, index }: Message): boolean {
    const last = this.#last;
    const isRepeated = last !== undefined && last.to === to && last.term === term && last.index === index;
    this.#last = isRepeated ? undefined : { to, term, index };
    return !isRepeated;
  }
}

const isAnswer = ({ type, reject }: Message): boolean => type === "MsgAppResp" && !reject;
