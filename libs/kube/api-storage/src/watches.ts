// Starts a client's watch. It waits until the cache is fresh enough, and then takes the catch-up events (the state, or
// the changes since the client's revision) and subscribes to live changes in the same turn of the event loop. No change
// can come between the two, so there is neither a gap nor a duplicate.
import type { Caches } from "./caches.ts";
import { ClientWatch, type CatchUpStep } from "./client-watch.ts";
import { StorageError } from "./errors.ts";
import { readPoint, type ReadPoint } from "./resource-version.ts";
import { scanSlices } from "./scan-slices.ts";
import { storageError } from "./store-failures.ts";
import type { StoredObject } from "./stored-object.ts";
import type { Selection, StoredResource, WatchEvent, WatchOptions, WatchSink, WatchSubscription } from "./types.ts";
import { tooOld, type WatchCache } from "./watch-cache.ts";
import { bookmarkEvent, EventViews, objectEvent, selects, type CacheEvent } from "./watch-events.ts";

/** A watch shorter than this ends without a last bookmark. */
const lastBookmarkMinWatchMs = 2_000;

export interface WatchParts {
  readonly caches: Caches;
  readonly bufferEventsMax: number;
}

export function startWatch(
  parts: WatchParts,
  resource: StoredResource,
  options: WatchOptions,
  sink: WatchSink,
): WatchSubscription {
  const { caches } = parts;
  let cache: WatchCache | undefined;
  const watch = new ClientWatch({
    selection: options,
    allowBookmarks: options.allowBookmarks === true,
    sink,
    timers: caches.timers,
    scanTurns: caches.scanTurns,
    bufferEventsMax: parts.bufferEventsMax,
    onDone: () => {
      timer.cancel();
      options.signal?.removeEventListener("abort", close);
      caches.signal.removeEventListener("abort", stop);
      cache?.removeWatcher(watch);
    },
  });
  const close = (): void => watch.close();
  const stop = (): void => watch.end({ kind: "closed" });
  const timeout = (): void => {
    if (options.timeoutMs >= lastBookmarkMinWatchMs) cache?.bookmark(watch);
    watch.flush();
    watch.end({ kind: "timeout" });
  };
  const timer = caches.timers.after(options.timeoutMs, timeout);
  options.signal?.addEventListener("abort", close, { once: true });
  caches.signal.addEventListener("abort", stop, { once: true });
  if (options.signal?.aborted === true) close();
  else {
    const join = (found: WatchCache, start: Start): void => {
      cache = found;
      found.addWatcher(watch);
      watch.begin(start.events, start.revision);
    };
    begin(caches, resource, options, watch, join).catch((error: unknown) => {
      watch.end({ kind: "failed", error: storageError(error) });
    });
  }
  return { resume: () => watch.resume(), close };
}

interface Start {
  readonly events: Iterator<CatchUpStep>;
  /** The cache's revision when the events were taken. Live changes follow it. */
  readonly revision: number;
}

/** Nothing is awaited between taking the first events and `join`. */
async function begin(
  caches: Caches,
  resource: StoredResource,
  options: WatchOptions,
  watch: ClientWatch,
  join: (cache: WatchCache, start: Start) => void,
): Promise<void> {
  const point = readPoint(options.resourceVersion);
  const cache = caches.of(resource);
  const wantsState = options.sendInitialEvents ?? point.kind !== "revision";
  const resumeAfter = !wantsState && point.kind === "revision" ? point.revision : undefined;
  await caches.waitFor(cache, resumeAfter === undefined ? await leastRevision(caches, point) : 1);
  if (options.marksPresent === true) await caches.waitFor(cache, Math.max(await caches.barrier(), resumeAfter ?? 0));
  if (resumeAfter !== undefined) await requireIssued(caches, cache, resumeAfter);
  while (!watch.done) {
    const start = wantsState ? takeState(cache, options) : takeChanges(cache, options, resumeAfter ?? cache.revision);
    if (start !== undefined) return join(cache, start);
    if (!(await cache.extendHistory(resumeAfter ?? 0))) throw tooOld(resumeAfter ?? 0, cache.floor);
  }
}

/**
 * A revision that the store has not reached comes from before a revert of its disks. Kubernetes would wait for it, and
 * the client would keep objects that no longer exist. Some clients add one to the last version that they saw.
 */
async function requireIssued(caches: Caches, cache: WatchCache, revision: number): Promise<void> {
  if (revision <= cache.revision + 1) return;
  const present = await caches.barrier();
  if (revision <= present + 1) return;
  const message = `resource version ${revision} is not of this cluster's history, which is at ${present}`;
  throw new StorageError({ code: "expired", message });
}

async function leastRevision(caches: Caches, point: ReadPoint): Promise<number> {
  if (point.kind === "latest") return caches.barrier();
  return point.kind === "any" ? 1 : point.revision;
}

function takeState(cache: WatchCache, options: WatchOptions): Start {
  const withEnd = options.sendInitialEvents === true && options.allowBookmarks === true;
  const end = withEnd ? bookmarkEvent(cache.form.resource, cache.revision, true) : undefined;
  const objects = cache.list(options.namespace ?? "");
  return { events: stateEvents(objects, options, end), revision: cache.revision };
}

/** @returns undefined if the cache lacks some of the changes after `revision` */
function takeChanges(cache: WatchCache, options: WatchOptions, revision: number): Start | undefined {
  const changes = cache.changesSince(revision);
  if (changes === undefined) return undefined;
  const end = options.marksPresent === true ? bookmarkEvent(cache.form.resource, cache.revision, true) : undefined;
  return { events: changeEvents(changes, options, end), revision: Math.max(revision, cache.revision) };
}

function* stateEvents(
  objects: readonly StoredObject[],
  selection: Selection,
  end: WatchEvent | undefined,
): Generator<CatchUpStep> {
  const mustPause = scanSlices(selection);
  for (const object of objects) {
    if (mustPause(object)) yield "pause";
    if (selects(selection, object)) yield objectEvent("ADDED", object);
  }
  if (end !== undefined) yield end;
}

function* changeEvents(
  changes: readonly CacheEvent[],
  selection: Selection,
  end: WatchEvent | undefined,
): Generator<CatchUpStep> {
  const mustPause = scanSlices(selection);
  for (const change of changes) {
    if (mustPause(change.current ?? change.previous)) yield "pause";
    const event = new EventViews(change).for(selection);
    if (event !== undefined) yield event;
  }
  if (end !== undefined) yield end;
}
