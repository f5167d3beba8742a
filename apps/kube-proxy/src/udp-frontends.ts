// Tracks which UDP frontends have changed, so that their flows can be cleared once the new rules are in force.
import type { UdpFrontend } from "@triarch/packet-rules";

export class UdpFrontends {
  /** By owner, such as a Service: its current frontends, and the former ones whose flows have not been cleared yet. */
  readonly #current = new Map<string, readonly UdpFrontend[]>();
  readonly #former = new Map<string, readonly UdpFrontend[]>();

  set(owner: string, frontends: readonly UdpFrontend[]): void {
    const former = this.#current.get(owner) ?? [];
    if (former.length + frontends.length > 0 && !this.#former.has(owner)) this.#former.set(owner, former);
    if (frontends.length === 0) this.#current.delete(owner);
    else this.#current.set(owner, frontends);
  }

  /** A flow that began while the rules were missing has no translation, and would keep that for as long as its client sends. */
  markAll(): void {
    for (const [owner, frontends] of this.#current) this.set(owner, frontends);
  }

  /** The argument of `clearStaleFlows`. A frontend that has passed to another owner keeps its flows to that one. */
  takeChanged(): UdpFrontend[] {
    if (this.#former.size === 0) return [];
    const former = [...this.#former.values()].flat().map((frontend) => ({ ...frontend, endpoints: [] }));
    this.#former.clear();
    return [...former, ...[...this.#current.values()].flat()];
  }
}
