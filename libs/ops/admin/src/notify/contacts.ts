// What a notifier knows of the others, from which it decides whether to send. No quorum is needed: two servers that
// cannot reach each other both send, because a second message is better than none. Pure.
import type { Sender } from "./journal.ts";

/** What a notifier says of itself in each exchange. */
export interface Presence {
  readonly name: string;
  /** Its checks succeed. */
  readonly isFit: boolean;
  /** How long it has been in contact with a majority of the voters; 0 if it is not. */
  readonly majorityForMs: number;
}

/** Two exchanges in a row may fail. */
const silenceMsMax = 11_000;
/** Longer than all notifiers need to find each other after a common outage. */
const settledMajorityMs = 20_000;

export class Contacts {
  readonly #name: string;
  /** Bound: an entry lasts `silenceMsMax`, and only a server or an administrator can add one. */
  readonly #heard = new Map<string, Presence & { readonly atMs: number }>();
  #voters: readonly string[] = [];
  #majoritySinceMs: number | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  get hasMajority(): boolean {
    return this.#majoritySinceMs !== undefined;
  }

  /** The other servers that respond, by name. */
  get reachable(): readonly string[] {
    return [...this.#heard.keys()].sort();
  }

  presence(isFit: boolean, nowMs: number): Presence {
    return { name: this.#name, isFit, majorityForMs: nowMs - (this.#majoritySinceMs ?? nowMs) };
  }

  /** @returns whether this shows that only this server was cut off, while the others went on */
  hear(presence: Presence, nowMs: number): boolean {
    if (presence.name === this.#name) return false;
    const isNew = !this.#heard.has(presence.name);
    this.#heard.set(presence.name, { ...presence, atMs: nowMs });
    return isNew && !this.hasMajority && presence.majorityForMs >= settledMajorityMs;
  }

  /** Call it after each round of exchanges. */
  review(voters: readonly string[], nowMs: number): void {
    this.#voters = voters;
    for (const [name, { atMs }] of this.#heard) if (nowMs - atMs > silenceMsMax) this.#heard.delete(name);
    const present = voters.filter((name) => name === this.#name || this.#heard.has(name));
    this.#majoritySinceMs = 2 * present.length > voters.length ? (this.#majoritySinceMs ?? nowMs) : undefined;
  }

  /** The sender stays while it responds and is fit. The first fit voter by name then succeeds it, or else a standby. */
  senderAfter(sender: Sender, isFit: boolean): Sender {
    const all = [...this.#heard.values(), { name: this.#name, isFit }];
    const fit = all.filter((notifier) => notifier.isFit);
    const candidates = (fit.length > 0 ? fit : all).map(({ name }) => name).sort();
    if (candidates.includes(sender.name)) return sender;
    const next = candidates.find((name) => this.#voters.includes(name)) ?? candidates[0];
    return next === this.#name ? { name: next, term: sender.term + 1 } : sender;
  }
}
