/**
 * Watchers. A synced watcher has been offered every event up to the store's revision and gets new ones as they are
 * applied. An unsynced one, because it started in the past or refused events, works through a backlog of revisions.
 *
 * Invariants:
 *  I1. a watcher is offered every matching event with revision >= `next` exactly once, in order, until accepted;
 *  I2. all events of one revision are in one call;
 *  I3. an unsynced watcher's backlog misses nothing between `next` and its end (see watch-backlog.ts);
 *  I4. a watcher whose `next` fell behind the compact revision is ended, never skipped ahead.
 */
import type { Event } from "@triarch/etcd-proto";
import { historicEvents, LiveEvents } from "./change-events.ts";
import { MvccError } from "./errors.ts";
import { runToEnd } from "./range.ts";
import type { ReadView } from "./read-view.ts";
import { slicedMap } from "./sliced.ts";
import { WatchBacklog, type BacklogEntry, type BacklogLimits } from "./watch-backlog.ts";
import { WatchIndex } from "./watch-index.ts";
import { type Watch, Watcher, type WatchRequest, type WatchSink } from "./watcher.ts";
import type { Change } from "./write-txn.ts";

/** Bounds of catching up; the defaults are `defaultWatchLimits`. */
export interface WatchLimits {
  /** Changes a watcher that refuses events may have waiting; what follows is found in the index later. */
  readonly backlogEntriesMax: number;
  /** The same for all such watchers together, who share it evenly. Default 1,000,000. */
  readonly backlogEntriesTotalMax?: number;
  /** Revisions whose changes are collected at once for a watcher that is behind. */
  readonly backlogRevisionsMax: number;
  /** Events offered to one watcher in one call, unless one revision has more. */
  readonly eventsPerCall: number;
  /** Changes that `deliver` matches, builds and offers at once, in about 10 ms; more go in slices. Default 1,000. */
  readonly deliveredAtOnceMax?: number;
}

export const defaultWatchLimits: WatchLimits = {
  backlogEntriesMax: 100_000,
  backlogRevisionsMax: 50_000,
  eventsPerCall: 300,
};

const backlogEntriesTotalDefault = 1_000_000;

const deliveredAtOnceDefault = 1_000;
/** In a slice of a delivery so many times as many are matched as are built and offered. */
const matchesPerEvent = 5;

/** Work of one `catchUp()`: an event counts 1, looking at a key a thirtieth, turning to a watcher 1. */
const workPerSlice = 600;
const keysPerWork = 30;
/** Reading this many bytes of rows also fills a slice. Raft runs on the same thread, between the slices. */
const bytesPerSlice = 1024 * 1024;

export class WatchHub {
  readonly #view: ReadView;
  readonly #limits: WatchLimits;
  readonly #backlogLimits: BacklogLimits;
  readonly #deliveredAtOnceMax: number;
  readonly #index = new WatchIndex<Watcher>();
  readonly #unsynced = new Set<Watcher>();
  readonly #progress = new Set<Watcher>();
  /** Applied, not yet delivered. */
  #pending: Change[] = [];
  /** A delivery of many changes that is under way; what is published meanwhile waits. */
  #delivery: Generator<undefined, void, undefined> | undefined;
  #watchers = 0;

  constructor(view: ReadView, limits: WatchLimits) {
    this.#view = view;
    this.#limits = limits;
    this.#deliveredAtOnceMax = limits.deliveredAtOnceMax ?? deliveredAtOnceDefault;
    this.#backlogLimits = { entriesMax: limits.backlogEntriesMax, revisionsMax: limits.backlogRevisionsMax };
  }

  get size(): number {
    return this.#watchers;
  }

  get unsyncedSize(): number {
    return this.#unsynced.size;
  }

  /** Watchers that are synced still have to be offered something. */
  get isDelivering(): boolean {
    return this.#delivery !== undefined;
  }

  /** Nothing is called on `sink` before this returns. @throws MvccError "emptyWatchRange" */
  watch(request: WatchRequest, sink: WatchSink): Watch {
    const current = this.#view.revision;
    const start = request.startRevision === 0 ? current + 1 : request.startRevision;
    const watcher = new Watcher(this, request, sink, this.#index, start);
    const { start: from, end } = watcher.group.range;
    if (end !== undefined && end <= from) {
      this.#index.remove(watcher.group, watcher);
      throw new MvccError({ code: "emptyWatchRange" });
    }
    this.#watchers += 1;
    if (sink.onProgress !== undefined) this.#progress.add(watcher);
    if (start <= current) this.#startOver(watcher);
    return watcher;
  }

  remove(watcher: Watcher): void {
    if (watcher.state.kind === "closed") return;
    watcher.state = { kind: "closed" };
    this.#watchers -= 1;
    this.#index.remove(watcher.group, watcher);
    this.#unsynced.delete(watcher);
    this.#progress.delete(watcher);
  }

  /** Changes that nobody watches are not kept: a later watcher finds them in the index. */
  publish(changes: readonly Change[]): void {
    if (this.#watchers === 0) return;
    for (const change of changes) this.#pending.push(change);
  }

  /**
   * Offers what was published to the synced watchers, and adds it to the backlogs of the others. Many changes are only
   * begun with here: `catchUp` goes on.
   * @returns true: call `catchUp`
   */
  deliver(): boolean {
    if (this.#delivery !== undefined) return true;
    const changes = this.#pending;
    this.#pending = [];
    const delivery = this.#deliverySteps(changes);
    if (changes.length > this.#deliveredAtOnceMax) this.#delivery = delivery;
    else runToEnd(delivery);
    return this.isDelivering;
  }

  /** Before anything happens that a delivery under way must not see. */
  finishDelivery(): void {
    while (this.#delivery !== undefined || this.#pending.length > 0) {
      if (this.#delivery !== undefined) runToEnd(this.#delivery);
      this.#delivery = undefined;
      this.deliver();
    }
  }

  /** In slices. A watcher gets all events of its changes in one call at the end of those in which they are made. */
  *#deliverySteps(changes: readonly Change[]): Generator<undefined, void, undefined> {
    const batches = yield* this.#matchSteps(changes);
    const events = new LiveEvents(this.#view);
    let offered = 0;
    for (const [watcher, batch] of batches) {
      const event = (change: Change): Event => events.of(change, watcher.request.prevKv);
      const offer = batch.length > this.#deliveredAtOnceMax ? yield* slicedMap(batch, event) : batch.map(event);
      if (watcher.state.kind !== "synced") continue; // closed meanwhile, or refused by an earlier sink's callback
      if (watcher.sink.onEvents(offer)) {
        watcher.next = Math.max(watcher.next, (batch.at(-1) as Change).main + 1);
      } else if (watcher.state.kind === "synced") {
        watcher.next = (batch[0] as Change).main;
        watcher.refused = true;
        this.#makeUnsynced(watcher, WatchBacklog.ofRefused(batch.map(toEntry), this.#backlogLimits));
      }
      offered += batch.length;
      if (offered < this.#deliveredAtOnceMax) continue;
      offered = 0;
      yield;
    }
    // Only up to here: what was published since then comes with the next delivery.
    const revision = this.#pending[0] === undefined ? this.#view.revision : this.#pending[0].main - 1;
    for (const watcher of this.#progress) {
      if (watcher.state.kind === "synced" && watcher.next <= revision + 1) watcher.sink.onProgress?.(revision);
    }
  }

  *#matchSteps(changes: readonly Change[]): Generator<undefined, Map<Watcher, Change[]>, undefined> {
    const batches = new Map<Watcher, Change[]>();
    const roomForEach = this.#roomForEach();
    let work = 0;
    for (const change of changes) {
      const entry = toEntry(change); // shared by all backlogs
      work += 1;
      for (const group of this.#index.matching(change.key)) {
        work += group.watchers.size;
        for (const watcher of group.watchers) {
          if (!watcher.wants(change)) continue;
          if (watcher.state.kind === "unsynced") watcher.state.backlog.addLive(entry, roomForEach);
          else {
            const batch = batches.get(watcher);
            if (batch === undefined) batches.set(watcher, [change]);
            else batch.push(change);
          }
        }
      }
      if (work < matchesPerEvent * this.#deliveredAtOnceMax) continue;
      work = 0;
      yield;
    }
    return batches;
  }

  /** What one watcher that is behind may have waiting: however many there are, their memory is bounded. */
  #roomForEach(): number {
    const { backlogEntriesMax, backlogEntriesTotalMax, eventsPerCall } = this.#limits;
    const total = backlogEntriesTotalMax ?? backlogEntriesTotalDefault;
    const share = Math.floor(total / Math.max(1, this.#unsynced.size));
    return Math.min(backlogEntriesMax, Math.max(eventsPerCall, share));
  }

  /**
   * One bounded slice of catching up, for the unsynced watchers that have not refused, in turn.
   * @returns true when there is more to do at once
   */
  catchUp(): boolean {
    if (this.#delivery?.next().done === true) {
      this.#delivery = undefined;
      this.deliver();
    }
    if (this.#pending.length > 0) this.deliver();
    if (this.#delivery !== undefined) return true;
    let work = 0;
    for (const watcher of [...this.#unsynced]) {
      if (watcher.refused || watcher.state.kind !== "unsynced") continue;
      if (work >= workPerSlice) return true;
      this.#unsynced.delete(watcher); // to the end of the line
      this.#unsynced.add(watcher);
      work += 1 + this.#catchUpOne(watcher, watcher.state.backlog);
    }
    for (const watcher of this.#unsynced) if (!watcher.refused) return true;
    return false;
  }

  /** Before the rows are replaced: what is published goes out, and every synced watcher's place is written down. */
  settle(): void {
    this.finishDelivery();
    for (const watcher of this.#everyWatcher()) {
      if (watcher.synced) watcher.next = Math.max(watcher.next, this.#view.revision + 1);
    }
  }

  /** After the rows were replaced: watchers go on from their place in the new history. */
  restart(): void {
    for (const watcher of this.#everyWatcher()) {
      if (watcher.next <= this.#view.revision) this.#startOver(watcher);
    }
  }

  /** @returns work done */
  #catchUpOne(watcher: Watcher, backlog: WatchBacklog): number {
    if (watcher.next < this.#view.compactRevision) {
      this.remove(watcher); // I4
      watcher.sink.onCompacted(this.#view.compactRevision);
      return 0;
    }
    const { range } = watcher.group;
    const wants = (change: { readonly main: number; readonly tombstone: boolean }): boolean => watcher.wants(change);
    const keysMax = workPerSlice * keysPerWork;
    let work = backlog.isCollected ? 0 : backlog.collect(this.#view, range, wants, keysMax) / keysPerWork;
    if (!backlog.isCollected) return work;
    const candidates = backlog.nextSlice(this.#limits.eventsPerCall);
    const { events, sizeBytes } = historicEvents(this.#view, candidates, watcher.request.prevKv, bytesPerSlice);
    const slice = candidates.slice(0, events.length);
    const [first, last] = [slice.at(0), slice.at(-1)];
    if (first !== undefined && last !== undefined) {
      watcher.next = first.main;
      work += slice.length + (workPerSlice * sizeBytes) / bytesPerSlice;
      if (!watcher.sink.onEvents(events)) {
        watcher.refused = true;
        return work;
      }
      watcher.next = last.main + 1;
      backlog.accept(slice.length);
    }
    const closed = watcher.state.kind === "closed"; // by its own sink
    if (closed || !backlog.isDrained) return work;
    if (backlog.upTo !== undefined) {
      watcher.next = Math.max(watcher.next, backlog.upTo + 1);
      this.#startOver(watcher);
      return work;
    }
    // Open and drained, and `deliver` ran before: nothing up to the store's revision is missing.
    watcher.next = Math.max(watcher.next, this.#view.revision + 1);
    watcher.state = { kind: "synced" };
    this.#unsynced.delete(watcher);
    if (this.#progress.has(watcher)) watcher.sink.onProgress?.(this.#view.revision);
    return work;
  }

  #startOver(watcher: Watcher): void {
    const { range } = watcher.group;
    this.#makeUnsynced(watcher, WatchBacklog.ofHistory(range, watcher.next, this.#view.revision, this.#backlogLimits));
  }

  #makeUnsynced(watcher: Watcher, backlog: WatchBacklog): void {
    watcher.state = { kind: "unsynced", backlog };
    this.#unsynced.add(watcher);
  }

  *#everyWatcher(): Iterable<Watcher> {
    for (const group of this.#index.groups()) yield* group.watchers;
  }
}

function toEntry({ key, main, sub, tombstone }: Change): BacklogEntry {
  return { key, main, sub, tombstone };
}
