// The storage interface of the HTTP layer: objects by namespace and name, lists, guaranteed updates and watches. It is
// backed by the replicated store and one watch cache per storage prefix. A resource version is the store's revision, a
// decimal integer that is comparable across all resources and API servers.
import type { ResourceInfo } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import type { StorageError } from "./errors.ts";
import type { PreparedObject } from "./stored-values.ts";

/** The part of `ResourceInfo` that storage needs. For resources that share a prefix, callers pass the stored one. */
export type StoredResource = Pick<
  ResourceInfo,
  "group" | "version" | "resource" | "kind" | "namespaced" | "storagePrefix" | "custom"
>;

export interface ObjectKey {
  /** Empty for cluster-scoped resources. */
  readonly namespace: string;
  readonly name: string;
}

export type SelectorValues = Readonly<Record<string, string>>;

/** A compiled label selector, such as those of `@triarch/apimachinery`. */
export interface LabelMatcher {
  /** If true, the list is treated as having no selector. */
  readonly matchesEverything?: boolean;
  /** The most keys that one match looks up. Scans count them as work. */
  readonly keyCount?: number;
  matches(labels: SelectorValues): boolean;
}

/** A compiled field selector, such as those of `@triarch/apimachinery`. */
export interface FieldMatcher {
  readonly matchesEverything?: boolean;
  matches(fields: SelectorValues): boolean;
  /** Returns the value that the selector requires for `field`, if any. Indexes depend on it. */
  exactly(field: string): string | undefined;
}

/** One immutable version of an object, shared by every list and watch that returns it. */
export interface EncodedObject extends ObjectKey {
  /** Zero for the result of a dry-run create: such an object has no resource version. */
  readonly modRevision: number;
  /**
   * The whole object as JSON with `metadata.resourceVersion`.
   *
   * @throws StorageError "corrupt"
   */
  json(): Uint8Array;
  /**
   * Like `json()`, without `{`, kind and apiVersion. An item of a typed list is `{` followed by these bytes.
   *
   * @throws StorageError "corrupt"
   */
  itemTail(): Uint8Array;
  /**
   * The object's protobuf message without an envelope, as in a typed list. It is shared and must not be modified.
   *
   * @throws StorageError "corrupt"
   */
  message(): Uint8Array;
  /**
   * The size of `message()`, which stays known after the message is evicted.
   *
   * @throws StorageError "corrupt"
   */
  messageBytes(): number;
  /**
   * Decodes the object on demand. The result is shared and must not be modified.
   *
   * @throws StorageError "corrupt"
   */
  object(): JsonObject;
  labels(): SelectorValues;
  /** The values for field selectors. */
  fields(): SelectorValues;
}

export interface Selection {
  /** All namespaces when absent or empty. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: LabelMatcher | undefined;
  readonly fieldSelector?: FieldMatcher | undefined;
}

export interface GetOptions {
  /** Absent or "" reads linearizably, "0" accepts any cached state, and N requires a state not older than N. */
  readonly resourceVersion?: string | undefined;
}

/**
 * Selects the state of a list by Kubernetes' rules. Without a resourceVersion it is linearizable, and "0" accepts any
 * cached state. N means "not older than N" without a limit and "exactly N" with one, unless `resourceVersionMatch` is
 * set. The HTTP layer has already rejected the combinations that Kubernetes forbids.
 */
export interface ListOptions extends Selection, GetOptions {
  readonly resourceVersionMatch?: "Exact" | "NotOlderThan" | undefined;
  /** 0 or less means no limit. */
  readonly limit?: number | undefined;
  readonly continue?: string | undefined;
}

export interface ListResult {
  /** In key order: by namespace, then name. */
  readonly items: readonly EncodedObject[];
  readonly resourceVersion: string;
  /** Where the next page starts; absent on the last page. */
  readonly continue?: string | undefined;
  /** Known only without selectors. */
  readonly remainingItemCount?: number | undefined;
}

export interface Preconditions {
  readonly uid?: string | undefined;
  readonly resourceVersion?: string | undefined;
}

/** A condition on another object, which holds at the revision at which the write is committed. */
export interface Fence {
  readonly resource: StoredResource;
  readonly key: ObjectKey;
  /** An absent object allows no write. */
  allows(object: EncodedObject): boolean;
}

export interface WriteOptions {
  /** If it does not allow the write, the failure is "fenced". */
  readonly fence?: Fence | undefined;
  /** Nothing is written, but the result is what the write would have returned. */
  readonly dryRun?: boolean | undefined;
  /** An object that is too large with its managed fields is rejected, and not stored without them. */
  readonly keepsManagedFields?: boolean | undefined;
  /** The object expires after this time. The default is one hour for events, and no expiry for other resources. */
  readonly ttlSeconds?: number | undefined;
}

export interface UpdateOptions extends WriteOptions {
  /** Decodes the row again. The cache keeps a failure, although the missing key may have arrived since. */
  readonly rereads?: boolean;
  readonly preconditions?: Preconditions | undefined;
  /** If true, `decide` gets undefined for an absent object. Otherwise the update fails with "notFound". */
  readonly createIfAbsent?: boolean | undefined;
}

/** The change to make to the current object. */
export type Change =
  | { readonly kind: "put"; readonly object: JsonObject | PreparedObject }
  | { readonly kind: "delete" }
  | { readonly kind: "none" };

/**
 * Computes the change to `current`. It is called again if `current` turns out to be stale, so it must have no side
 * effects. An error that it throws reaches the caller only once `current` is known to be fresh.
 */
export type Decide = (current: EncodedObject | undefined) => Change | Promise<Change>;

export interface UpdateResult {
  /** The object as it is now stored. After a delete, it is the last state with the delete's revision. */
  readonly object: EncodedObject;
  /** "unchanged": the new object equals the stored one, so nothing was written and the version stays. */
  readonly outcome: "created" | "updated" | "unchanged" | "deleted";
}

export type WatchEvent =
  | {
      readonly kind: "object";
      readonly type: "ADDED" | "MODIFIED" | "DELETED";
      /** For DELETED, the previous state with this event's revision, also if the object only left the selection. */
      readonly object: EncodedObject;
      /** For MODIFIED: the state before the change. */
      readonly previous?: EncodedObject | undefined;
      /** The event as one line of JSON, encoded once for all watchers. */
      line(): Uint8Array;
    }
  | {
      readonly kind: "bookmark";
      readonly revision: number;
      /** Annotated `k8s.io/initial-events-end: "true"`. */
      readonly initialEventsEnd: boolean;
      line(): Uint8Array;
    };

export type WatchEnd =
  /** The requested timeout has passed. */
  | { readonly kind: "timeout" }
  /** The server is stopping or dropped the cache. The client resumes from its last revision. */
  | { readonly kind: "closed" }
  /** The client's buffer overflowed. The stream ends, and the client resumes from its last revision. */
  | { readonly kind: "tooSlow" }
  /** Sent as an ERROR event, or as the response status if nothing was sent yet. "expired" is 410. */
  | { readonly kind: "failed"; readonly error: StorageError };

/** Receives a watch's events. Calls arrive in order, never from inside `watch()` and never after the end. */
export interface WatchSink {
  /** @returns false if the sink is full, which pauses events until `subscription.resume()` */
  event(event: WatchEvent): boolean;
  /** Called once when the catch-up is complete and only live events follow. */
  caughtUp?(): void;
  /** Called when no more events are queued, which is a good time to flush. */
  idle?(): void;
  /** Not called after `subscription.close()`. */
  end(end: WatchEnd): void;
}

export interface WatchOptions extends Selection {
  /** With absent, "" or "0", the watch starts with the current state as ADDED events. With N, it starts after N. */
  readonly resourceVersion?: string | undefined;
  /** WatchList: true sends the state (not older than resourceVersion), then the initial-events-end bookmark. */
  readonly sendInitialEvents?: boolean | undefined;
  readonly allowBookmarks?: boolean | undefined;
  /** The changes after `resourceVersion` reach a linearizable revision, and are followed by that bookmark too. */
  readonly marksPresent?: boolean | undefined;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface WatchSubscription {
  /** Resumes delivery after the sink was full. */
  resume(): void;
  /** Ends the watch without calling the sink's `end`. */
  close(): void;
}

/** The progress of a cache's load. */
export interface LoadProgress {
  readonly count: number;
  readonly elapsedMs: number;
  readonly isDone: boolean;
}

/** All methods reject with `StorageError`, or with what `Decide` threw. */
export interface ResourceStore {
  /** @throws StorageError "alreadyExists" */
  create(
    resource: StoredResource,
    key: ObjectKey,
    object: JsonObject | PreparedObject,
    options?: WriteOptions,
  ): Promise<EncodedObject>;
  /** @throws StorageError "notFound" */
  get(resource: StoredResource, key: ObjectKey, options?: GetOptions): Promise<EncodedObject>;
  list(resource: StoredResource, options?: ListOptions): Promise<ListResult>;
  /**
   * Reads the object, from the cache at first, calls `decide`, and writes if the object has not changed meanwhile.
   * Otherwise it retries with the newer object.
   *
   * @throws StorageError "notFound" | "precondition" | "conflict" after `updateAttemptsMax` lost races
   */
  update(resource: StoredResource, key: ObjectKey, decide: Decide, options?: UpdateOptions): Promise<UpdateResult>;
  /** Like `update`, but deletes by default. `decide` may return a put instead, for finalizers or a grace period. */
  delete(resource: StoredResource, key: ObjectKey, decide?: Decide, options?: UpdateOptions): Promise<UpdateResult>;
  /** Failures are passed to the sink's `end` and never thrown. */
  watch(resource: StoredResource, options: WatchOptions, sink: WatchSink): WatchSubscription;
  /** Starts the caches of `resources` ahead of their first use; resolves when all have their first state. */
  start(resources: readonly StoredResource[], signal?: AbortSignal): Promise<void>;
  /**
   * Defers the loads of `resources`, which `problem` does not wait for. Until a cache has loaded, small reads go to the
   * store, and a watch or a large list starts the load and waits for it.
   *
   * @returns a function that starts the loads
   */
  defer(resources: readonly StoredResource[]): () => void;
  /** Whether `peek`, `peekAll` and `count` see the resource. */
  isLoaded(resource: StoredResource): boolean;
  /** Reads the cache synchronously, for callers that cannot wait. Returns undefined until the cache has loaded. */
  peek(resource: StoredResource, key: ObjectKey): EncodedObject | undefined;
  /** Like `peek`, for all objects in key order. An empty `namespace` selects all namespaces. */
  peekAll(resource: StoredResource, namespace: string): readonly EncodedObject[];
  /** A number that changes whenever the results of `peek` and `peekAll` may change. It can key derived data. */
  peekedState(resource: StoredResource): number;
  /**
   * The number of cached objects, or 0 before the load. It is not linearizable, and is used to estimate a list's cost.
   */
  count(resource: StoredResource): number;
  /** As `count`, for every cache that has loaded. */
  counts(): readonly { readonly group: string; readonly resource: string; readonly count: number }[];
  /** Drops the cache of a resource that is no longer served. Its watches end with "closed". */
  forget(resource: StoredResource): void;
  /** For `/readyz`: describes a cache passed to `start` that has not loaded, or returns undefined if all have. */
  problem(): string | undefined;
  /** Ends all watches with "closed". */
  close(): Promise<void>;
}
