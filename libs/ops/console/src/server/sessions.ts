// One-time links, and the sessions that they are exchanged for. Both exist only in this process.
import { hash, randomBytes } from "node:crypto";
import { BoundedMap, type Clock } from "@triarch/base";

export const linkLifetimeMs = 600_000;
/** The limit for links, and for sessions. Beyond it, the oldest is dropped. */
const tokensMax = 32;

/** Only digests are kept, so the time that a lookup takes reveals nothing about a token. */
export class Sessions {
  readonly #clock: Clock;
  readonly #links = new BoundedMap<string, number>(tokensMax);
  readonly #sessions = new BoundedMap<string, number>(tokensMax);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns the token of a new link */
  invite(): string {
    return this.#issue(this.#links);
  }

  /** @returns a session, or undefined if the link is unknown, used or expired */
  exchange(link: string): string | undefined {
    const issuedAtMs = this.#links.get(digestOf(link));
    this.#links.delete(digestOf(link));
    if (issuedAtMs === undefined || this.#clock.monotonicMs() - issuedAtMs > linkLifetimeMs) return undefined;
    return this.#issue(this.#sessions);
  }

  has(session: string): boolean {
    return this.#sessions.has(digestOf(session));
  }

  #issue(tokens: Map<string, number>): string {
    const token = randomBytes(32).toString("hex");
    tokens.set(digestOf(token), this.#clock.monotonicMs());
    return token;
  }
}

function digestOf(token: string): string {
  return hash("sha256", token);
}
