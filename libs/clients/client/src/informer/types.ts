import type { KubeObject } from "../types.ts";

export type InformerEvent<T> =
  | { readonly type: "added"; readonly object: T }
  | { readonly type: "updated"; readonly object: T; readonly previous: T }
  | { readonly type: "deleted"; readonly object: T };

/**
 * A local cache of one resource, maintained by list and watch. Handlers run synchronously and in order, after the
 * indexer is updated.
 */
export interface Informer<T extends KubeObject> {
  readonly lister: Lister<T>;
  onChange(handler: (event: InformerEvent<T>) => void): void;
  /** Starts the reflector; resolves once the first list is in the indexer. Stops when `signal` aborts. */
  start(signal: AbortSignal): Promise<void>;
  readonly hasSynced: boolean;
}

/** An informer that several consumers can extend while it runs. */
export interface SharedInformer<T extends KubeObject> extends Informer<T> {
  readonly lister: Lister<T> & {
    addIndex(name: string, of: (object: T) => readonly string[]): void;
    count(index: string, value: string): number;
  };
  /** Replays the cached objects as `added` first. The handler is removed when `signal` aborts. */
  onChange(handler: (event: InformerEvent<T>) => void, signal?: AbortSignal): void;
  /** The cache reflects every change up to this version. Undefined while a list is outstanding. */
  readonly resourceVersion: string | undefined;
  /** False while an `optional` resource gets 404. Its objects are reported as deleted then, although they may be stored. */
  readonly isServed: boolean;
}

export interface Lister<T extends KubeObject> {
  /** `key` is `namespace/name`, or `name` for cluster-scoped resources. */
  get(key: string): T | undefined;
  list(): readonly T[];
  /** Objects for which the index function named `index` returned `value`. */
  byIndex(index: string, value: string): readonly T[];
}

/** Name of the built-in index over `metadata.namespace`. */
export const namespaceIndex = "namespace";

/**
 * A queue of keys. Each key is queued at most once and is never processed by two workers at a time. A key that is added
 * while it is being processed is queued again afterwards. Rate-limited retries back off per key (5 ms doubling to 1000
 * s by default).
 */
export interface WorkQueue {
  add(key: string): void;
  addAfter(key: string, delayMs: number): void;
  addRateLimited(key: string): void;
  forget(key: string): void;
  /** Resolves undefined when the queue was shut down and is empty. */
  next(): Promise<string | undefined>;
  done(key: string): void;
  readonly length: number;
  shutDown(): void;
}
