// The watch cache of one resource. It keeps the current state and recent changes in memory, fed by one list and one
// watch of the store. A broken watch is reopened after `revision`. If that revision is compacted, the cache reloads.
// I1: The state equals the store's at `revision`.
// I2: `revision` never decreases.
// I3: A watcher gets every change after its start, or ends with "expired" if the store has compacted changes that the
//     cache has not seen.
import { assert, assertDefined, type Clock, nextBackoffMs, type Timer, type Timers } from "@triarch/base";
import type { StoreClient, StoreEvent, StoreFailure } from "@triarch/etcd-server";
import type { ClientWatch } from "./client-watch.ts";
import { ConvertingWatch, type ReadRows } from "./converting-watch.ts";
import { earlierState } from "./earlier-state.ts";
import { StorageError } from "./errors.ts";
import { EventRing, type EventRingLimits } from "./event-ring.ts";
import { readChange, readHistory } from "./history.ts";
import { keyPrefix, objectKey } from "./keys.ts";
import { loadState } from "./load-state.ts";
import { OrderedObjects } from "./ordered-objects.ts";
import { RevisionWaiters } from "./revision-waiters.ts";
import { SharedVersions } from "./shared-versions.ts";
import { storageError } from "./store-failures.ts";
import type { ResourceForm, StoredObject } from "./stored-object.ts";
import { pause } from "./pause.ts";
import type { LoadProgress, ObjectKey } from "./types.ts";
import { bookmarkEvent, EventViews, type CacheEvent } from "./watch-events.ts";
import { WatcherIndex } from "./watcher-index.ts";

/** How often watchers that allow bookmarks get one with the cache's revision, and an idle ring is trimmed. */
const bookmarkPeriodMs = 30_000;
/** A load that takes longer reports its progress this often. */
const loadReportPeriodMs = 3_000;
/** Most loads end within this time, so a read waits for that instead of going to the store. */
const coldAfterMs = 250;
/** The most times that a wait is renewed because the load has advanced. */
const waitRenewalsMax = 100;
/** The most attempts to fetch older changes while newer ones keep evicting them. After that, the watch gets 410. */
const extendAttemptsMax = 5;
const retryDelayMsMin = 50;
const retryDelayMsMax = 5_000;

export interface WatchCacheParts {
  readonly store: StoreClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly ringLimits: EventRingLimits;
  readonly indexedFields: readonly string[];
  /** Called when loading or watching has failed and will be retried. */
  readonly onTrouble: (form: ResourceForm, failure: string) => void;
  readonly onLoading: (progress: LoadProgress) => void;
  /** Called periodically, so that what the caches share can shrink with them. */
  readonly onTrimmed: () => void;
}

export class WatchCache {
  readonly form: ResourceForm;
  readonly otherVersions = new SharedVersions();
  readonly #parts: WatchCacheParts;
  readonly #closing = new AbortController();
  readonly #waiters: RevisionWaiters;
  readonly #watchers: WatcherIndex<ClientWatch>;
  #objects = new OrderedObjects();
  #ring: EventRing;
  #revision = 0;
  #loadedPages = 0;
  /** Until this time, a read waits for the first load. */
  #coldAtMs = 0;
  #trouble = "not loaded yet";
  #running: Promise<void> | undefined;
  #bookmarkTimer: Timer | undefined;
  #extending: Promise<void> | undefined;
  /** The history after any revision up to this one is known to be unavailable. */
  #unreachable = -1;

  constructor(form: ResourceForm, parts: WatchCacheParts) {
    this.form = form;
    this.#parts = parts;
    this.#waiters = new RevisionWaiters(parts.timers);
    this.#watchers = new WatcherIndex(parts.indexedFields);
    this.#ring = new EventRing(0, parts.ringLimits);
  }

  /** The store revision of the cached state, or 0 before the first load. */
  get revision(): number {
    return this.#revision;
  }

  /** The revision of the newest known change. It differs whenever the state does. */
  get newestChange(): number {
    return this.#ring.newest;
  }

  get count(): number {
    return this.#objects.count;
  }

  /** The size of the current objects. */
  get sizeBytes(): number {
    return this.#objects.sizeBytes;
  }

  get watcherCount(): number {
    return this.#watchers.count;
  }

  /** The cache holds all changes after this revision. */
  get floor(): number {
    return this.#ring.floor;
  }

  /** Why the cache has no state to serve, or undefined if it has one. */
  get problem(): string | undefined {
    return this.#revision === 0 ? this.#trouble : undefined;
  }

  /** Whether the first load has been started and has not finished. */
  get isLoading(): boolean {
    return this.#running !== undefined && this.#revision === 0;
  }

  /** Call it right after `start`, when a load is expected to be short. */
  expectStateSoon(): void {
    this.#coldAtMs = this.#parts.clock.monotonicMs() + coldAfterMs;
  }

  /** Reports whether the cache has no state and is not expected to have one soon. */
  async isCold(): Promise<boolean> {
    const leftMs = this.#coldAtMs - this.#parts.clock.monotonicMs();
    if (leftMs > 0) await this.#waiters.wait(1, leftMs);
    return this.#revision === 0;
  }

  /** Loads the state and watches the store until `close`. It is idempotent. */
  start(): void {
    if (this.#running !== undefined || this.#closing.signal.aborted) return;
    this.#running = this.#run();
    this.#scheduleBookmarks();
  }

  get(key: ObjectKey): StoredObject | undefined {
    return this.#objects.get(key);
  }

  /** Returns the objects in key order. An empty `namespace` selects all namespaces. */
  list(namespace: string): readonly StoredObject[] {
    return this.#objects.list(namespace);
  }

  /** Whether `listAt` has the state of that revision. */
  reachesBackTo(revision: number): boolean {
    return this.#ring.floor <= revision && revision <= this.#revision;
  }

  /** `list` as of a revision that the cache reaches back to. */
  listAt(namespace: string, revision: number): readonly StoredObject[] {
    const changes = assertDefined(this.#ring.since(revision), "the cache reaches back to the revision");
    return changes.length === 0
      ? this.list(namespace)
      : earlierState(this.list(namespace), changes, { namespace, revision });
  }

  /** Resolves to whether the cache reaches `revision` in time. Revision 1 waits for the first load. */
  waitFor(revision: number, timeoutMs: number): Promise<boolean> {
    return this.#waiters.wait(Math.max(revision, 1), timeoutMs);
  }

  /** Like `waitFor`, but starts a deferred load, and renews the timeout while the load advances. */
  async waitThroughLoad(revision: number, timeoutMs: number): Promise<boolean> {
    this.start();
    for (let renewals = 0; renewals <= waitRenewalsMax; renewals++) {
      const pages = this.#loadedPages;
      if (await this.waitFor(revision, timeoutMs)) return true;
      if (this.#loadedPages === pages || this.#closing.signal.aborted) break;
    }
    return false;
  }

  /** Returns the changes after `revision`, or undefined if some are missing. `extendHistory` may recover them. */
  changesSince(revision: number): readonly CacheEvent[] | undefined {
    return this.#ring.since(revision);
  }

  /** Fetches the changes between `revision` and `floor` from the store, and returns false if they are unavailable. */
  async extendHistory(revision: number): Promise<boolean> {
    for (let attempt = 0; this.#ring.floor > revision; attempt++) {
      if (attempt >= extendAttemptsMax || revision <= this.#unreachable || this.#closing.signal.aborted) return false;
      this.#extending ??= this.#extend(revision).finally(() => (this.#extending = undefined));
      await this.#extending;
    }
    return true;
  }

  /** From now on `watch` is offered every change of its selection. */
  addWatcher(watch: ClientWatch): void {
    assert(!this.#closing.signal.aborted, "no watcher joins a closed cache");
    this.#watchers.add(watch);
  }

  removeWatcher(watch: ClientWatch): void {
    this.#watchers.remove(watch);
  }

  /** Offers a bookmark to one watcher, if the cache is ahead of it. */
  bookmark(watch: ClientWatch): void {
    if (!watch.allowBookmarks || watch.lastRevision >= this.#revision) return;
    watch.offer(bookmarkEvent(this.form.resource, this.#revision, false), this.#revision);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#bookmarkTimer?.cancel();
    this.#waiters.giveUp();
    for (const watch of this.#watchers.all()) watch.end({ kind: "closed" });
    this.#objects.retire();
    await this.#running;
  }

  async #run(): Promise<void> {
    const signal = this.#closing.signal;
    let delayMs = retryDelayMsMin;
    while (!signal.aborted) {
      try {
        if (this.#revision === 0) await this.#load();
        if (isAborted(signal)) return;
        const before = this.#revision;
        const failure = await this.#follow(signal);
        if (failure === undefined) return;
        if (failure.code === "compacted") {
          await this.#load();
          continue;
        }
        if (this.#revision > before) delayMs = retryDelayMsMin;
        this.#trouble = failure.code;
      } catch (error) {
        this.#trouble = storageError(error).message;
      }
      this.#parts.onTrouble(this.form, this.#trouble);
      await pause(this.#parts.timers, delayMs, signal);
      delayMs = nextBackoffMs(delayMs, { firstMs: retryDelayMsMin, maxMs: retryDelayMsMax });
    }
  }

  /** Loads the whole state at one revision. Existing watchers may have missed changes, so they end with 410. */
  async #load(): Promise<void> {
    const { store, clock, timers, indexedFields, onLoading } = this.#parts;
    const { form } = this;
    const startedMs = clock.monotonicMs();
    let reportedMs = startedMs;
    const onPage = (count: number): void => {
      this.#loadedPages += 1;
      if (count === 0 || clock.monotonicMs() - reportedMs < loadReportPeriodMs) return;
      reportedMs = clock.monotonicMs();
      onLoading({ count, elapsedMs: reportedMs - startedMs, isDone: false });
    };
    const { signal } = this.#closing;
    const prepares = indexedFields.length > 0;
    const { revision, objects } = await loadState({ store, timers, form, prepares, signal, onPage });
    if (signal.aborted) return;
    const elapsedMs = clock.monotonicMs() - startedMs;
    if (reportedMs > startedMs) onLoading({ count: objects.count, elapsedMs, isDone: true });
    for (const watch of this.#watchers.all())
      watch.end({ kind: "failed", error: tooOld(watch.lastRevision, revision) });
    this.#objects.retire();
    this.#objects = objects;
    this.#ring = new EventRing(revision, this.#parts.ringLimits);
    this.#advance(revision);
  }

  /** @returns why the store ended the watch, or undefined if the cache closed it */
  #follow(signal: AbortSignal): Promise<StoreFailure | undefined> {
    return new Promise((resolve) => {
      const converting = new ConvertingWatch(this.form, (events, read) => this.#take(events, read));
      const advanceLater = (revision: number): void => converting.inOrder(() => this.#advance(revision));
      const abort = (): void => {
        watch.close();
        converting.close();
        resolve(undefined);
      };
      const watch = this.#parts.store.watch(keyPrefix(this.form.resource), this.#revision + 1, {
        // The cache has each object's previous state.
        omitsPrevious: true,
        onEvents: (events) => converting.onEvents(events),
        // Every cache gets one for each batch of writes, so it allocates no closure unless it must wait.
        onProgress: (revision) => (converting.hasWaiting ? advanceLater(revision) : this.#advance(revision)),
        onEnd: (failure) =>
          converting.inOrder(() => {
            signal.removeEventListener("abort", abort);
            resolve(failure);
          }),
      });
      signal.addEventListener("abort", abort, { once: true });
    });
  }

  #take(events: readonly StoreEvent[], read?: ReadRows): void {
    const touched = new Set<ClientWatch>();
    const atMs = this.#parts.clock.monotonicMs();
    let revision = this.#revision;
    for (const event of events) {
      assert(event.row.modRevision > this.#revision, "the store sends each change once, in order");
      revision = event.row.modRevision;
      const key = objectKey(this.form.resource, event.row.key);
      if (key === undefined) continue;
      const change = readChange(this.form, event, this.#objects.get(key), atMs, read?.get(event));
      if (change === undefined) continue;
      if (change.current === undefined) this.#objects.remove(key);
      else this.#objects.set(change.current);
      this.#ring.push(change);
      this.#offer(change, touched);
      change.previous?.retire();
    }
    this.#ring.trim(atMs, this.#objects.sizeBytes);
    this.#advance(revision);
    for (const watch of touched) watch.flush();
  }

  #offer(change: CacheEvent, touched: Set<ClientWatch>): void {
    if (this.#watchers.count === 0) return;
    const views = new EventViews(change);
    try {
      this.#watchers.candidates(change, (watch) => {
        if (watch.isCostly) return watch.offerUntested(views);
        const event = views.for(watch.selection);
        if (event === undefined) return;
        watch.offer(event, change.revision);
        touched.add(watch);
      });
    } catch (error) {
      // The object is corrupt. All watchers end, so that none silently misses it.
      const failed = { kind: "failed", error: storageError(error) } as const;
      for (const watch of this.#watchers.all()) watch.end(failed);
    }
  }

  #advance(revision: number): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    this.#waiters.reached(revision);
  }

  async #extend(revision: number): Promise<void> {
    const atMs = this.#parts.clock.monotonicMs();
    this.#ring.hold(atMs);
    const upTo = this.#ring.floor;
    const eventsMax = this.#parts.ringLimits.eventsMax - this.#ring.length;
    const { bytesMax } = this.#parts.ringLimits;
    const range = { after: this.#ring.unchangedUntil(revision), upTo, eventsMax, bytesMax, atMs };
    const older = await readHistory(this.#parts.store, this.form, range, this.#closing.signal);
    // A retry may succeed if the store's watch broke, or if new changes evicted old ones meanwhile.
    if (older === "broken" || (older !== "gone" && this.#ring.floor !== upTo)) return;
    if (older === "gone" || !this.#ring.extendBack(revision, older)) {
      this.#unreachable = Math.max(this.#unreachable, revision);
    } else this.#ring.hold(this.#parts.clock.monotonicMs());
  }

  #scheduleBookmarks(): void {
    this.#bookmarkTimer = this.#parts.timers.after(bookmarkPeriodMs, () => {
      for (const watch of this.#watchers.all()) {
        this.bookmark(watch);
        watch.flush();
      }
      this.#ring.trim(this.#parts.clock.monotonicMs(), this.#objects.sizeBytes);
      this.#parts.onTrimmed();
      this.#scheduleBookmarks();
    });
  }
}

/** A function, so that TypeScript does not assume that the flag is unchanged after an await. */
function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

/** Builds the 410 error for a watch whose start revision is no longer available. */
export function tooOld(requested: number, floor: number): StorageError {
  return new StorageError({ code: "expired", message: `too old resource version: ${requested} (${floor})` });
}
