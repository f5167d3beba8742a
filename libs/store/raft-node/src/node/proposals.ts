/**
 * Passes local and forwarded proposals to Raft.
 *
 * I1. A forwarded proposal carries the sender's term, and a leader of another term drops it, so a delayed proposal
 *     never enters a later term's log. A proposal that has not been applied by the time the first entry of a later term
 *     is applied will therefore never be applied.
 * I2. A local proposal is passed to Raft only in the term that its proposer knew. Otherwise it is rejected.
 */
import type { Message, RawNode } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import type { RaftNodeLimits } from "../types.ts";
import { ProposalQueue } from "./proposal-queue.ts";

export interface ProposalsOptions {
  readonly raw: RawNode;
  readonly limits: RaftNodeLimits;
  readonly logger: Logger;
  /** Receives the proposals that were rejected before they reached any log. */
  readonly onRejected: ((payloads: readonly Uint8Array[], reason: string) => void) | undefined;
}

export class Proposals {
  readonly #options: ProposalsOptions;
  readonly #queue: ProposalQueue;

  constructor(options: ProposalsOptions) {
    this.#options = options;
    this.#queue = new ProposalQueue(options.limits);
  }

  get isEmpty(): boolean {
    return this.#queue.isEmpty;
  }

  /**
   * @param term the term known to the proposer
   * @returns false if the queue is full
   */
  add(data: Uint8Array, term: number): boolean {
    return this.#queue.push(data, term);
  }

  /** Passes all queued proposals to Raft. */
  propose(): void {
    const { raw } = this.#options;
    this.#reject(this.#queue.takeIfOlderThan(raw.term), "staleTerm"); // I2
    for (const payloads of this.#queue.drain()) {
      const outcome = raw.proposeAll(payloads);
      if (outcome !== "appended" && outcome !== "forwarded") this.#reject(payloads, outcome);
    }
  }

  /**
   * Handles another member's proposal. It is dropped silently unless this member is the leader of the message's term.
   */
  forwarded(message: Message): void {
    const { raw, logger } = this.#options;
    const { role, term } = raw.status();
    const outcome = role === "leader" && term === message.term ? raw.step({ ...message, term: 0 }) : "staleTerm"; // I1
    if (outcome === "appended" || outcome === "handled") return;
    logger.debug({ peer: message.from.toString(16), outcome, entries: message.entries.length }, "proposals dropped");
  }

  /** Rejects the proposals that could not be sent to the leader, so that their proposer need not wait for a timeout. */
  unsent(messages: readonly Message[]): void {
    const entries = messages.flatMap((message) => (message.type === "MsgProp" ? message.entries : []));
    const payloads = entries.filter((entry) => entry.type === "normal").map((entry) => entry.data);
    this.#reject(payloads, "unreachable");
  }

  #reject(payloads: readonly Uint8Array[], reason: string): void {
    if (payloads.length > 0) this.#options.onRejected?.(payloads, reason);
  }
}
