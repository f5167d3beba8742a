// Finds out which other histories in a destination are still being written, by comparing its listings.
import { competitorsOf, follows } from "../catalog/histories.ts";
import type { Activity } from "../catalog/history-names.ts";
import type { DestinationRecord } from "../policy/records.ts";
import { historiesAt, type Destination } from "./destination.ts";
import type { SeriesContext } from "./series.ts";

export type Neighbours = Pick<DestinationRecord, "runningHistories" | "otherHistories">;

/** Another history counts as running for this many listings after its last sign of life. */
const listingsOfLife = 4;

export class OtherHistories {
  readonly #context: SeriesContext;
  readonly #destination: Destination;
  readonly #others = new Map<string, { readonly activity: Activity; readonly aliveAtMs: number }>();
  #neighbours: Neighbours = {};

  constructor(context: SeriesContext, destination: Destination) {
    this.#context = context;
    this.#destination = destination;
  }

  /** As of the last listing. */
  get neighbours(): Neighbours {
    return this.#neighbours;
  }

  get count(): number {
    return this.#others.size;
  }

  /** What the first listing has is no sign of life. */
  begin(): void {
    for (const { id, activity } of historiesAt(this.#destination, this.#context.series))
      this.#others.set(id, { activity, aliveAtMs: -Infinity });
  }

  /** Follows each listing. @returns whether another history has shown a sign of life since the last one */
  observe(): boolean {
    const { history, clock, limits } = this.#context;
    const histories = historiesAt(this.#destination, this.#context.series);
    const own = histories.find(({ id }) => id === history.id);
    const [previous, nowMs] = [new Map(this.#others), clock.monotonicMs()];
    const running: string[] = [];
    let hasSeenLife = false;
    this.#others.clear();
    for (const other of histories.filter((candidate) => candidate !== own)) {
      const { id, activity } = other;
      const before = previous.get(id);
      const hasGrown =
        before === undefined ||
        activity.revision > before.activity.revision ||
        activity.notice > before.activity.notice;
      const isAlive = hasGrown && (own === undefined || !follows(own, other));
      const aliveAtMs = isAlive ? nowMs : (before?.aliveAtMs ?? -Infinity);
      this.#others.set(id, { activity, aliveAtMs });
      hasSeenLife ||= isAlive;
      if (nowMs - aliveAtMs <= listingsOfLife * limits.historyAuditMs) running.push(id);
    }
    const competing = own === undefined ? [] : competitorsOf(own, histories).map(({ id }) => id);
    this.#neighbours = {
      runningHistories: running.length > 0 ? running.sort() : undefined,
      otherHistories: competing.length > 0 ? competing.sort() : undefined,
    };
    return hasSeenLife;
  }
}
