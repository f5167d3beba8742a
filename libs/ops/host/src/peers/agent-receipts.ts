// Which lists of revocations each agent says that it has installed, so that a command can name those that lack one.
import { BoundedMap } from "@triarch/base";

export interface AgentReceipt {
  readonly name: string;
  readonly hasRevocations: boolean;
}

/** Past this, the agent that has been silent for the longest is dropped. */
const agentsMax = 10_000;
/** More than there are servers, each of which may have another list. */
export const receiptsPerAgentMax = 16;

export class AgentReceipts {
  readonly #digests = new BoundedMap<string, readonly unknown[]>(agentsMax);

  record(agent: string, digests: unknown): void {
    const given: readonly unknown[] = Array.isArray(digests) ? digests.slice(0, receiptsPerAgentMax) : [];
    this.#digests.setNewest(
      agent,
      given.filter((digest) => typeof digest === "string" && digest.length === 64),
    );
  }

  drop(agent: string): void {
    this.#digests.delete(agent);
  }

  against(digest: string): readonly AgentReceipt[] {
    return [...this.#digests].map(([name, digests]) => ({ name, hasRevocations: digests.includes(digest) }));
  }
}
