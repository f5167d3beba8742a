// Reads changes that predate a cache from the store's history. A watch that moves here from another API server, or
// resumes after a restart, can therefore continue without relisting.
import type { StoreClient, StoreEvent } from "@triarch/etcd-server";
import { keyPrefix, objectKey } from "./keys.ts";
import type { ResourceForm, StoredObject } from "./stored-object.ts";
import { CacheEvent } from "./watch-events.ts";

/**
 * Returns all changes of a resource with `after` < revision <= `upTo`.
 *
 * @returns "gone" if some were compacted or they exceed a maximum; "broken" if the store's watch failed for
 * another reason or was aborted, in which case a retry may succeed
 */
export function readHistory(
  store: StoreClient,
  form: ResourceForm,
  range: {
    readonly after: number;
    readonly upTo: number;
    readonly eventsMax: number;
    readonly bytesMax: number;
    readonly atMs: number;
  },
  signal: AbortSignal,
): Promise<readonly CacheEvent[] | "gone" | "broken"> {
  const events: CacheEvent[] = [];
  let sizeBytes = 0;
  const latest = new Map<string, StoredObject>();

  const add = (event: StoreEvent): void => {
    const change = readChange(form, event, latest.get(event.row.key), range.atMs);
    if (change === undefined) return;
    if (change.current === undefined) latest.delete(event.row.key);
    else latest.set(event.row.key, change.current);
    events.push(change);
    sizeBytes += change.sizeBytes;
  };

  return new Promise((resolve) => {
    const finish = (result: readonly CacheEvent[] | "gone" | "broken"): void => {
      signal.removeEventListener("abort", abort);
      watch.close();
      resolve(result);
    };
    const abort = (): void => finish("broken");
    const watch = store.watch(keyPrefix(form.resource), range.after + 1, {
      onEvents: (batch) => {
        for (const event of batch) {
          if (event.row.modRevision > range.upTo) return finish(events);
          if (lacksPrevious(event)) return finish("gone");
          add(event);
        }
        if (events.length > range.eventsMax || sizeBytes > range.bytesMax) finish("gone");
      },
      onProgress: (revision) => {
        if (revision >= range.upTo) finish(events);
      },
      onEnd: (failure) => finish(failure.code === "compacted" ? "gone" : "broken"),
    });
    signal.addEventListener("abort", abort, { once: true });
  });
}

/** The store has a change at its compaction's revision, but not the state before it. */
function lacksPrevious({ kind, row, previous }: StoreEvent): boolean {
  return previous === undefined && (kind === "delete" || row.createRevision !== row.modRevision);
}

/**
 * Converts a store event to a cache event.
 *
 * @param known the object's previous state if the caller has it; otherwise it is read from the event
 * @param read the object that the event puts, if the caller has read it
 * @returns undefined for a key of another resource, and for the deletion of an unknown object
 */
export function readChange(
  form: ResourceForm,
  event: StoreEvent,
  known: StoredObject | undefined,
  atMs: number,
  read?: StoredObject,
): CacheEvent | undefined {
  const key = objectKey(form.resource, event.row.key);
  if (key === undefined) return undefined;
  const before = event.previous;
  const previous = known ?? (before === undefined ? undefined : form.read(key, before.value, before.modRevision));
  const revision = event.row.modRevision;
  const current = event.kind === "put" ? (read ?? form.read(key, event.row.value, revision)) : undefined;
  return current === undefined && previous === undefined
    ? undefined
    : new CacheEvent({ revision, current, previous, atMs });
}
