// Holds the dependencies of all storage operations, and one lazily started watch cache per storage prefix.
import { StoreError, type StoreClient, type StoreKeyValue } from "@triarch/etcd-server";
import { assertDefined, type Clock, type Timers } from "@triarch/base";
import { DecodedObjects } from "./decoded-objects.ts";
import { StorageError } from "./errors.ts";
import { eventRingLimits, type EventRingLimits } from "./event-ring.ts";
import { KeptMessages } from "./kept-messages.ts";
import { objectKey, storeKey } from "./keys.ts";
import { ReadBarrier } from "./read-barrier.ts";
import { withLeader } from "./store-failures.ts";
import { ResourceForm, type FieldsOf, type MessageOf, type StoredObject, type TransformerOf } from "./stored-object.ts";
import type { ConvertElsewhere, DecodeForeign } from "./stored-form.ts";
import type { LoadProgress, ObjectKey, StoredResource } from "./types.ts";
import { ScanTurns } from "./scan-turns.ts";
import { WatchCache } from "./watch-cache.ts";

/** How long a read waits for a cache to reach a revision. Kubernetes uses the same timeout. */
export const freshWaitMs = 3_000;

export interface CachesParts {
  readonly store: StoreClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly fieldsOf: FieldsOf;
  readonly messageOf: MessageOf;
  readonly transformerOf?: TransformerOf | undefined;
  readonly decodeForeign: DecodeForeign | undefined;
  readonly convertElsewhere: ConvertElsewhere | undefined;
  /** The fields by which a resource's watchers are indexed, such as `spec.nodeName` for pods. */
  readonly indexedFields: (resource: StoredResource) => readonly string[];
  readonly ringLimits?: EventRingLimits;
  readonly onTrouble: (resource: StoredResource, failure: string) => void;
  readonly onLoading: (resource: StoredResource, progress: LoadProgress) => void;
}

export class Caches {
  readonly store: StoreClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scanTurns: ScanTurns;
  readonly #parts: CachesParts;
  readonly #closing = new AbortController();
  readonly #barrier: ReadBarrier;
  readonly #decoded = new DecodedObjects();
  readonly #messages = new KeptMessages({ liveBytes: () => this.#liveBytes() });
  readonly #byPrefix = new Map<string, WatchCache>();
  readonly #required = new Set<WatchCache>();
  /** Caches that are closing because their definition was deleted or its selectable fields changed. */
  readonly #leaving = new Set<Promise<void>>();

  constructor(parts: CachesParts) {
    this.#parts = parts;
    this.store = parts.store;
    this.clock = parts.clock;
    this.timers = parts.timers;
    this.scanTurns = new ScanTurns(parts.timers, () => parts.clock.monotonicMs());
    this.#barrier = new ReadBarrier(() => this.reading(() => this.store.readBarrier()));
  }

  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Returns the cache of a resource, which may still be loading.
   *
   * @throws StorageError "unavailable" after close
   */
  of(resource: StoredResource): WatchCache {
    const known = this.#current(resource);
    if (known !== undefined) return known;
    const cache = this.#create(resource);
    cache.start();
    cache.expectStateSoon();
    return cache;
  }

  /** Like `of`, but a new cache loads only when it is started or a read waits for it. */
  deferred(resource: StoredResource): WatchCache {
    return this.#current(resource) ?? this.#create(resource);
  }

  #current(resource: StoredResource): WatchCache | undefined {
    if (this.#closing.signal.aborted) {
      throw new StorageError({ code: "unavailable", message: "the server is stopping" });
    }
    const known = this.#byPrefix.get(resource.storagePrefix);
    return known === undefined || isOutdated(known.form.resource, resource) ? undefined : known;
  }

  #create(resource: StoredResource): WatchCache {
    // The watchers of an outdated cache are closed, and reconnect to the new one.
    this.forget(resource);
    const form = new ResourceForm(resource, {
      transformerOf: this.#parts.transformerOf,
      decodeForeign: this.#parts.decodeForeign,
      convertElsewhere: this.#parts.convertElsewhere,
      fieldsOf: this.#parts.fieldsOf,
      messageOf: this.#parts.messageOf,
      decoded: this.#decoded,
      messages: this.#messages,
    });
    const cache = new WatchCache(form, {
      store: this.store,
      clock: this.clock,
      timers: this.timers,
      ringLimits: this.#parts.ringLimits ?? eventRingLimits,
      indexedFields: this.#parts.indexedFields(resource),
      onTrouble: (_, failure) => this.#parts.onTrouble(resource, failure),
      onLoading: (progress) => this.#parts.onLoading(resource, progress),
      onTrimmed: () => this.#messages.trim(),
    });
    this.#byPrefix.set(resource.storagePrefix, cache);
    return cache;
  }

  #liveBytes(): number {
    return this.#byPrefix.values().reduce((sum, cache) => sum + cache.sizeBytes, 0);
  }

  /** Returns the cache of a resource if it has been created. */
  find(resource: StoredResource): WatchCache | undefined {
    return this.#byPrefix.get(resource.storagePrefix);
  }

  all(): readonly WatchCache[] {
    return [...this.#byPrefix.values()];
  }

  /** Closes the cache of a resource, if there is one. The next request creates a new cache. */
  forget({ storagePrefix }: StoredResource): void {
    const known = this.#byPrefix.get(storagePrefix);
    if (known === undefined) return;
    this.#byPrefix.delete(storagePrefix);
    const closed = known.close();
    this.#leaving.add(closed);
    void closed.finally(() => this.#leaving.delete(closed));
  }

  /** Starts a cache, and makes the server's readiness depend on it. */
  require(resource: StoredResource): WatchCache {
    const cache = this.of(resource);
    cache.start();
    this.#required.add(cache);
    return cache;
  }

  /** Returns the first required cache that has not loaded. */
  firstMissing(): WatchCache | undefined {
    return [...this.#required].find((cache) => cache.problem !== undefined);
  }

  /**
   * Runs a store read, and retries it during an election.
   *
   * @throws StorageError
   */
  reading<T>(operation: () => Promise<T>): Promise<T> {
    return withLeader({ clock: this.clock, timers: this.timers, signal: this.signal }, "read", operation);
  }

  /**
   * Runs a store write, and retries it only if nothing was proposed.
   *
   * @throws StorageError
   */
  writing<T>(operation: () => Promise<T>): Promise<T> {
    return withLeader({ clock: this.clock, timers: this.timers, signal: this.signal }, "write", operation);
  }

  /**
   * Returns a revision at or after every write acknowledged before the call.
   *
   * @throws StorageError
   */
  barrier(): Promise<number> {
    return this.#barrier.wait();
  }

  /** Reads an object linearizably: from the cache if it catches up in time, otherwise from the store. */
  async latest(cache: WatchCache, key: ObjectKey): Promise<StoredObject | undefined> {
    if (cache.problem === undefined) {
      const revision = await this.barrier();
      if (await cache.waitFor(revision, freshWaitMs)) return cache.get(key);
    }
    const range = await this.reading(() => this.store.get(storeKey(cache.form.resource, key)));
    const object = range.rows[0] && this.read(cache, range.rows[0]);
    await object?.convertAhead();
    return object;
  }

  /** Whether the store has to serve a read that is "not older than `revision`", because the cache is cold. */
  async bypassesCache(cache: WatchCache, revision: number): Promise<boolean> {
    if (!(await cache.isCold())) return false;
    // Without a quorum, or for a future revision, the read waits for the cache and fails there.
    return (await this.barrier().catch(() => 0)) >= revision;
  }

  /** Converts a store row to an object, reusing the cached one if it has the same revision. */
  read(cache: WatchCache, row: StoreKeyValue): StoredObject {
    const key = assertDefined(objectKey(cache.form.resource, row.key), "the row was read by this resource's key");
    const cached = cache.get(key);
    if (cached?.modRevision === row.modRevision) return cached;
    return cache.otherVersions.of(row, () => cache.form.read(key, row.value, row.modRevision));
  }

  /** Waits until the cache is not older than `revision`. @throws StorageError "tooLargeResourceVersion" | "unavailable" */
  async waitFor(cache: WatchCache, revision: number): Promise<void> {
    if (await cache.waitThroughLoad(revision, freshWaitMs)) return;
    this.mustHaveState(cache);
    throw tooLarge(revision, cache.revision);
  }

  /** @throws StorageError "unavailable" */
  mustHaveState(cache: WatchCache): void {
    const problem = cache.problem;
    if (problem === undefined) return;
    const what = `${cache.form.resource.resource} are not loaded from the store yet: ${problem}`;
    throw new StorageError({ code: "unavailable", message: what });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([...this.#leaving, ...[...this.#byPrefix.values()].map((cache) => cache.close())]);
  }
}

/** Reports whether a definition's selectable fields have changed, so that its objects must be reindexed. */
function isOutdated(known: StoredResource, wanted: StoredResource): boolean {
  return known.custom?.indexedFields.join() !== wanted.custom?.indexedFields.join();
}

export function tooLarge(requested: number, current: number): StorageError {
  return new StorageError({
    code: "tooLargeResourceVersion",
    requested: String(requested),
    current: String(current),
  });
}

export function isCompacted(error: unknown): boolean {
  return error instanceof StoreError && error.failure.code === "compacted";
}
