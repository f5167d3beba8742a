// A guard as a witness: the commitments of other nodes that it has released, and the tokens that it passes on.
// Within a run the list of releases is complete. Whatever could make it incomplete ends the run.
import { BoundedMap } from "@triarch/base";
import type { Release } from "../guard-record.ts";
import type { GuardMemory } from "./guard-memory.ts";

/** Each renewal carries both lists. One release more ends the run, and the tokens of one node more drop the oldest. */
const releasesMax = 128;
const tokenSendersMax = 32;
/** Longer than a controller needs to reach its hearing with the longest lease. */
const tokenLifeMs = 15 * 60_000;

export class Ledger {
  readonly #newId: () => string;
  #run: string;
  /** With the time at which this guard learnt of each. */
  #entries: readonly { readonly release: Release; readonly atMs: number }[] = [];
  readonly #tokens = new BoundedMap<string, { readonly tokens: readonly string[]; readonly atMs: number }>(
    tokenSendersMax,
  );

  constructor(memory: GuardMemory | undefined, newId: () => string) {
    this.#newId = newId;
    this.#run = memory?.run ?? newId();
    this.add(memory?.released ?? [], -Infinity);
  }

  get run(): string {
    return this.#run;
  }

  get released(): readonly Release[] {
    return this.#entries.map(({ release }) => release);
  }

  endRun(): void {
    this.#run = this.#newId();
    this.#entries = [];
    this.#tokens.clear();
  }

  add(releases: readonly Release[], atMs: number): void {
    const known = new Set(this.released.map(String));
    const added = releases.filter((release) => !known.has(String(release)));
    this.#entries = [...this.#entries, ...added.map((release) => ({ release, atMs }))];
    if (this.#entries.length > releasesMax) this.endRun();
  }

  /** @param liveIds from the response to a request of `sentAtMs`, which says nothing of later releases */
  prune(node: string, liveIds: readonly string[], sentAtMs: number): void {
    this.#entries = this.#entries.filter(
      ({ release: [owner, id], atMs }) => owner !== node || liveIds.includes(id) || atMs >= sentAtMs,
    );
  }

  keepTokens(node: string, tokens: readonly string[], atMs: number): void {
    this.#tokens.setNewest(node, { tokens, atMs });
  }

  tokens(nowMs: number): readonly string[] {
    return [...this.#tokens.values()].filter(({ atMs }) => nowMs - atMs < tokenLifeMs).flatMap(({ tokens }) => tokens);
  }
}
