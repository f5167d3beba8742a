import type { Entry } from "@triarch/raft";
import type { LogPosition } from "@triarch/raft-node";
import type { KvState } from "../cluster/kv-state.ts";
import type { Observer } from "../cluster/observer.ts";
import type { SimProcess } from "../world/process.ts";

/** The entries known to be committed because a member applied them. The first member to apply an index defines it. */
export class AgreedLog implements Observer {
  readonly #terms = new Map<number, number>();
  readonly #chains = new Map<number, number>();
  #highestIndex = 0;

  get highestIndex(): number {
    return this.#highestIndex;
  }

  /** The terms of the applied non-empty entries, by ascending index. */
  entryTerms(): ReadonlyMap<number, number> {
    return this.#terms;
  }

  termAt(index: number): number | undefined {
    return this.#terms.get(index);
  }

  /** Checksum of the state after the entry at `index`. */
  chainAt(index: number): number | undefined {
    return this.#chains.get(index);
  }

  onApply(_process: SimProcess, _before: KvState, _entries: readonly Entry[], position: LogPosition): void {
    this.#highestIndex = Math.max(this.#highestIndex, position.index);
  }

  onEntryApplied(_process: SimProcess, { chain }: KvState, { index, term }: Entry): void {
    if (this.#chains.has(index)) return;
    this.#chains.set(index, chain);
    this.#terms.set(index, term);
  }
}
