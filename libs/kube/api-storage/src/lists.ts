// Serves lists from the cache if it has the requested state, and otherwise from the store's history.
//
// All pages of a list have one revision. The first page comes from the cache. Later pages do too while it has the
// changes since; otherwise they are read from the store at the pinned revision. If that revision is compacted, the
// response is 410 Expired with a token that continues, inconsistently, at the latest revision. This also applies if the
// cache could still serve the page, so that a token's validity depends only on its age.
//
// While the cache is cold, the store serves lists that read few rows. Other lists wait for the cache, so that many
// clients do not each load a copy of the resource.
import { decodeContinue, encodeContinue } from "./continue-token.ts";
import { freshWaitMs, isCompacted, tooLarge, type Caches } from "./caches.ts";
import { StorageError } from "./errors.ts";
import { keyPrefix, objectKey, storeKey } from "./keys.ts";
import { firstIndex } from "./chunked-map.ts";
import { readPoint } from "./resource-version.ts";
import { scanSlices } from "./scan-slices.ts";
import { storageError } from "./store-failures.ts";
import type { StoredObject } from "./stored-object.ts";
import type { ListOptions, ListResult, ObjectKey, Selection } from "./types.ts";
import type { WatchCache } from "./watch-cache.ts";
import { selects } from "./watch-events.ts";

/** Rows per request to the store. */
const storePageRows = 1_000;
const storePageBytes = 4 * 1024 * 1024;
/** The most rows that a list may read from the store instead of waiting for a cold cache. */
const coldRowsMax = 500;

interface Page {
  readonly selection: Selection;
  /** 0 means no limit. */
  readonly limit: number;
  /** Relative to the list's prefix. Empty for the first page. */
  readonly after: string;
}

/** @throws StorageError "expired" | "invalidContinue" | "invalidResourceVersion" | "tooLargeResourceVersion" | … */
export async function listObjects(caches: Caches, cache: WatchCache, options: ListOptions): Promise<ListResult> {
  const limit = Math.max(options.limit ?? 0, 0);
  const token = options.continue ?? "";
  if (token !== "") {
    const { revision, after } = decodeContinue(token);
    const page: Page = { selection: options, limit, after };
    if (revision < 0) return latestPage(caches, cache, page);
    // A client that pages through a whole resource would repeat the work of the load, and slow it down.
    if (cache.isLoading && (options.namespace ?? "") === "") await cache.waitFor(revision, freshWaitMs);
    return exactPage(caches, cache, page, revision);
  }
  const page: Page = { selection: options, limit, after: "" };
  const point = readPoint(options.resourceVersion);
  switch (point.kind) {
    case "latest":
      return latestPage(caches, cache, page);
    case "any":
      return pageNotOlderThan(caches, cache, { ...page, limit: 0 }, 1); // as in Kubernetes, the limit is ignored
    case "revision": {
      const match = options.resourceVersionMatch ?? (limit > 0 ? "Exact" : "NotOlderThan");
      if (match === "Exact") return exactPage(caches, cache, page, point.revision);
      return pageNotOlderThan(caches, cache, page, point.revision);
    }
  }
}

async function pageNotOlderThan(caches: Caches, cache: WatchCache, page: Page, revision: number): Promise<ListResult> {
  if (cache.problem !== undefined && (await caches.bypassesCache(cache, revision))) {
    return latestPage(caches, cache, page);
  }
  await caches.waitFor(cache, revision);
  return fromCache(caches, cache, page);
}

/** Serves a linearizable page. */
async function latestPage(caches: Caches, cache: WatchCache, page: Page): Promise<ListResult> {
  const revision = await caches.barrier();
  const bypasses = cache.problem !== undefined && (await cache.isCold()) && (await readsFewRows(caches, cache, page));
  if (!bypasses && (await cache.waitThroughLoad(revision, freshWaitMs))) return fromCache(caches, cache, page);
  return fromStore(caches, cache, page, revision);
}

async function readsFewRows(caches: Caches, cache: WatchCache, page: Page): Promise<boolean> {
  if (page.limit > 0 && page.limit <= coldRowsMax && !hasSelectors(page.selection)) return true;
  if (onlyKey(page.selection) !== undefined) return true;
  const { count } = await caches.reading(() =>
    caches.store.list(prefixOf(cache, page), { countOnly: true, serializable: true }),
  );
  return count <= coldRowsMax;
}

/** The one object that a selection can match, if it names one. */
function onlyKey({ namespace = "", fieldSelector }: Selection): ObjectKey | undefined {
  const name = namespace === "" ? undefined : fieldSelector?.exactly("metadata.name");
  return name === undefined ? undefined : { namespace, name };
}

function prefixOf({ form: { resource } }: WatchCache, { selection }: Page): string {
  return keyPrefix(resource, resource.namespaced ? selection.namespace : "");
}

async function exactPage(caches: Caches, cache: WatchCache, page: Page, revision: number): Promise<ListResult> {
  if (cache.reachesBackTo(revision)) {
    await mustBeKept(caches, cache, page, revision);
    // The cache may have dropped changes during the await.
    if (cache.reachesBackTo(revision)) return fromCache(caches, cache, page, revision);
  }
  return fromStore(caches, cache, page, revision);
}

/**
 * Checks that the revision is not compacted by reading one key from the local store.
 *
 * @throws StorageError "expired"
 */
async function mustBeKept(caches: Caches, cache: WatchCache, page: Page, revision: number): Promise<void> {
  const key = keyPrefix(cache.form.resource, "");
  await caches
    .reading(() => caches.store.get(key, { revision, serializable: true }))
    .catch((error: unknown) => {
      throw explain(error, page, revision, cache);
    });
}

/** Lists the cache's state of the revision, even if it changes during the scan. */
async function fromCache(
  caches: Caches,
  cache: WatchCache,
  page: Page,
  revision = cache.revision,
): Promise<ListResult> {
  const { selection, limit, after } = page;
  const namespace = selection.namespace ?? "";
  const only = revision < cache.newestChange ? undefined : onlyKey(selection);
  const single = only === undefined ? undefined : cache.get(only);
  const all = only === undefined ? cache.listAt(namespace, revision) : single === undefined ? [] : [single];
  const start = after === "" ? 0 : firstIndex(all.length, (at) => relativeKey(all[at] as StoredObject, page) > after);
  if (!hasSelectors(selection)) {
    const items = start === 0 && limit === 0 ? all : all.slice(start, limit === 0 ? undefined : start + limit);
    const mustPause = scanSlices(selection);
    for (const object of items) if (mustPause(object)) await caches.scanTurns.next();
    return result(items, page, revision, all.length - start - items.length);
  }
  const items: StoredObject[] = [];
  const name = selection.fieldSelector?.exactly("metadata.name");
  const mustPause = scanSlices(selection);
  for (let at = start; at < all.length; at++) {
    const object = all[at] as StoredObject;
    if (name !== undefined && object.name !== name) continue;
    if (mustPause(object)) await pauseBefore(caches, selection, object);
    if (!selects(selection, object)) continue;
    items.push(object);
    if (items.length === limit) return result(items, page, revision, all.length - at - 1);
  }
  return result(items, page, revision, 0);
}

async function fromStore(caches: Caches, cache: WatchCache, page: Page, revision: number): Promise<ListResult> {
  const { selection, limit } = page;
  const { resource } = cache.form;
  const prefix = prefixOf(cache, page);
  const only = page.after === "" && resource.namespaced ? onlyKey(selection) : undefined;
  const items: StoredObject[] = [];
  const mustPause = scanSlices(selection);
  let startAfter = page.after === "" ? undefined : prefix + page.after;
  for (;;) {
    const rowsMax =
      limit > 0 && !hasSelectors(selection) ? Math.min(limit - items.length, storePageRows) : storePageRows;
    const options = {
      revision,
      limit: rowsMax,
      bytesMax: storePageBytes,
      ...(startAfter === undefined ? {} : { startAfter }),
    };
    const range = await caches
      .reading(() =>
        only === undefined
          ? caches.store.list(prefix, options)
          : caches.store.get(storeKey(resource, only), { revision }),
      )
      .catch((error: unknown) => {
        throw explain(error, page, revision, cache);
      });
    for (const [at, row] of range.rows.entries()) {
      startAfter = row.key;
      if (objectKey(resource, row.key) === undefined) continue;
      const object = caches.read(cache, row);
      const converted = object.convertAhead();
      if (converted !== undefined) await converted;
      if (mustPause(object)) await pauseBefore(caches, selection, object);
      if (!selects(selection, object)) continue;
      items.push(object);
      if (items.length === limit) return result(items, page, revision, range.count - at - 1);
    }
    if (!range.more || range.rows.length === 0) return result(items, page, revision, 0);
  }
}

/** An object with very many labels always ends a slice, and they take slices of their own. */
async function pauseBefore({ scanTurns }: Caches, { labelSelector }: Selection, object: StoredObject): Promise<void> {
  await scanTurns.next();
  if (labelSelector === undefined || labelSelector.matchesEverything === true) return;
  for (const _ of object.prepareLabels()) await scanTurns.next();
}

/** @param remaining the number of keys after the last item, whether or not the selectors match them */
function result(items: readonly StoredObject[], page: Page, revision: number, remaining: number): ListResult {
  const last = items.at(-1);
  const base = { items, resourceVersion: String(revision) };
  if (remaining <= 0 || last === undefined) return base;
  const token = encodeContinue({ revision, after: relativeKey(last, page) });
  return hasSelectors(page.selection)
    ? { ...base, continue: token }
    : { ...base, continue: token, remainingItemCount: remaining };
}

function hasSelectors({ labelSelector, fieldSelector }: Selection): boolean {
  return [labelSelector, fieldSelector].some(
    (selector) => selector !== undefined && selector.matchesEverything !== true,
  );
}

function relativeKey(object: StoredObject, { selection }: Page): string {
  const isWithin = object.namespace === "" || (selection.namespace ?? "") !== "";
  return isWithin ? object.name : `${object.namespace}/${object.name}`;
}

function explain(error: unknown, page: Page, revision: number, cache: WatchCache): StorageError {
  const cause = error instanceof StorageError ? error.cause : error;
  if (isCompacted(cause)) {
    if (page.after === "") {
      const message = "The resourceVersion for the provided list is too old.";
      return new StorageError({ code: "expired", message }, { cause });
    }
    const message =
      "The provided continue parameter is too old to display a consistent list result. You can start a new list without " +
      "the continue parameter, or use the continue token in this response to retrieve the remainder of the results. " +
      "Continuing with the provided token results in an inconsistent list - objects that were created, modified, or " +
      "deleted between the time the first chunk was returned and now may show up in the list.";
    const fresh = encodeContinue({ revision: -1, after: page.after });
    return new StorageError({ code: "expired", message, continue: fresh }, { cause });
  }
  const known = storageError(error);
  return known.failure.code === "tooLargeResourceVersion" ? tooLarge(revision, cache.revision) : known;
}
