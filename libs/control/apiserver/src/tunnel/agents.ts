// Keeps one connection pool per CA, so that a connection verified against one CA is never reused for another.
import type { Agent as UndiciAgent } from "undici";

/** Maximum number of pools. Beyond it, the least recently used pool is closed after its requests finish. */
const agentsMax = 64;

interface Pool {
  /** Closes after the requests in flight have finished. */
  close(): Promise<void>;
  destroy(): Promise<void>;
}

export class Agents<Agent extends Pool = UndiciAgent> {
  readonly #agents = new Map<string, Agent>();
  readonly #make: (authority: string) => Agent;

  /** @param make called for an authority that has no pool */
  constructor(make: (authority: string) => Agent) {
    this.#make = make;
  }

  get(authority: string): Agent {
    const agent = this.#agents.get(authority) ?? this.#make(authority);
    this.#agents.delete(authority);
    this.#agents.set(authority, agent);
    const [oldest] = this.#agents;
    if (this.#agents.size > agentsMax && oldest !== undefined) {
      this.#agents.delete(oldest[0]);
      void oldest[1].close();
    }
    return agent;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#agents.values()].map((agent) => agent.destroy()));
  }
}
