// Tells other writers of a destination about this history. A leader responds to each sign of life from another history
// with a notice, so that two running clusters find each other even if both are idle.
import { isDeepStrictEqual } from "node:util";
import { linkTo } from "../catalog/histories.ts";
import { linkName, noticeName } from "../catalog/history-names.ts";
import { encodeNotice } from "../format/notice.ts";
import { leads } from "./backup-store.ts";
import { historiesAt, type Destination } from "./destination.ts";
import type { SeriesContext } from "./series.ts";

const removalsMax = 3;

export class Announcer {
  readonly #context: SeriesContext;
  readonly #destination: Destination;
  #announcedServers: readonly string[] | undefined;
  #owesNotice = true;
  /** The number of this member's first notice as the leader. */
  #takeover: number | undefined;

  constructor(context: SeriesContext, destination: Destination) {
    this.#context = context;
    this.#destination = destination;
  }

  /** Links the histories that were here first. The notice that follows marks this as done. */
  async introduce(): Promise<void> {
    const { series, history, store, clock } = this.#context;
    if (this.#destination.catalog.notices(series).length > 0) return;
    const histories = historiesAt(this.#destination, this.#context.series);
    const own = histories.find(({ id }) => id === history.id);
    for (const other of histories) {
      if (other === own || (own !== undefined && linkTo(own, other) !== undefined)) continue;
      // This store's last uploads under its former history may still arrive.
      const ownRevision = other.id === history.origin?.parent ? store.revision() : 0;
      const seen = { ...other.activity, revision: Math.max(other.activity.revision, ownRevision) };
      await this.#write(linkName({ series, earlier: other.id, seen, atMs: clock.nowMs() }));
    }
  }

  /**
   * Whether a former leader may have written another writer's notice late, for example after a pause. It then has the
   * number of this member's first one. The response is another notice, which a running clone cannot overlook.
   */
  excuse(number: number): boolean {
    const mayBeLate = number === this.#takeover;
    this.#owesNotice ||= mayBeLate;
    return mayBeLate;
  }

  /** Writes a notice if one is due. */
  async announce(hasSeenLife: boolean): Promise<void> {
    this.#owesNotice ||= hasSeenLife;
    const { series, history, store, clock } = this.#context;
    const { catalog } = this.#destination;
    const earlier = catalog.notices(series);
    const servers = store.voters();
    const hasNews = this.#owesNotice || !isDeepStrictEqual(servers, this.#announcedServers);
    if (!this.#context.isCurrent() || (earlier.length > 0 && !(hasNews && leads(store)))) return;
    const linked = historiesAt(this.#destination, this.#context.series).flatMap(({ links }) =>
      links.filter(({ earlier }) => earlier === history.id),
    );
    const highest = Math.max(0, ...earlier.map(({ number }) => number), ...linked.map(({ seen }) => seen.notice));
    const number = leads(store) ? highest + 1 : 0;
    if (number > 0) this.#takeover ??= number;
    await this.#write(noticeName({ series, number, atMs: clock.nowMs() }));
    [this.#owesNotice, this.#announcedServers] = [false, servers];
    // A locked bucket keeps them all, so only the last few are tried.
    const replaced = earlier.sort((left, right) => right.number - left.number).slice(0, removalsMax);
    await this.#destination.remove(replaced.map(({ name }) => name));
  }

  #write(name: string): Promise<void> {
    const { store, history } = this.#context;
    return this.#destination.write(name, encodeNotice({ servers: store.voters(), origin: history.origin }));
  }
}
