// Optimistic writes. Each names the revision that it is based on, and the store rejects it if the object has changed.
// An update starts from the cached object, which is free and usually current. It reports an error or a no-op only after
// it has confirmed that the object it decided on was fresh.
import type { JsonObject } from "@triarch/apimachinery";
import { StoreError, type StoreClient, type WriteOutcome } from "@triarch/etcd-server";
import { type Caches, freshWaitMs } from "./caches.ts";
import { StorageError } from "./errors.ts";
import { writeFenced } from "./fence.ts";
import { storeKey } from "./keys.ts";
import type { SharedLeases } from "./leases.ts";
import type { SharedReserve } from "./shared-reserve.ts";
import { accountFor, accountOf, reserveFor } from "./space-reserve.ts";
import { uidOf } from "./stored-form.ts";
import { type EncodeForeign, isSameObject, PreparedObject, storedValues } from "./stored-values.ts";
import { convertedAheadBytesMin, type StoredObject } from "./stored-object.ts";
import type {
  Change,
  Decide,
  EncodedObject,
  ObjectKey,
  StoredResource,
  UpdateOptions,
  UpdateResult,
  WriteOptions,
} from "./types.ts";
import type { WatchCache } from "./watch-cache.ts";

/** After this many lost races, an update fails with "conflict". Each race means that another write succeeded. */
const updateAttemptsMax = 64;

export interface WriteParts {
  readonly caches: Caches;
  readonly leases: SharedLeases;
  readonly sharedReserve: SharedReserve;
  readonly encodeForeign: EncodeForeign | undefined;
  readonly defaultTtlSeconds: (resource: StoredResource) => number;
}

/** @throws StorageError "alreadyExists" */
export async function createObject(
  parts: WriteParts,
  cache: WatchCache,
  key: ObjectKey,
  object: JsonObject | PreparedObject,
  options: WriteOptions,
): Promise<EncodedObject> {
  if (options.dryRun === true) {
    if ((await parts.caches.latest(cache, key)) !== undefined) throw new StorageError({ code: "alreadyExists" });
    return cache.form.encode(key, object, 0);
  }
  const written = await put(parts, cache, key, object, undefined, options);
  if ("conflict" in written) throw new StorageError({ code: "alreadyExists" });
  return written.object;
}

/** The object that an update or delete is decided on. */
interface Seen {
  readonly object: StoredObject | undefined;
  /** True if it was read after the call began. Otherwise it came from the cache, which may lag. */
  readonly isFresh: boolean;
}

/** @throws StorageError "notFound" | "precondition" | "conflict"; whatever `decide` throws about a fresh object */
export async function updateObject(
  parts: WriteParts,
  cache: WatchCache,
  key: ObjectKey,
  decide: Decide,
  options: UpdateOptions,
): Promise<UpdateResult> {
  let seen: Seen = { object: cache.get(key), isFresh: false };
  if (options.rereads === true) seen = await reread(parts, cache, key);
  else if (seen.object === undefined) seen = await refreshed(parts, cache, key);
  for (let attempt = 0; attempt < updateAttemptsMax; attempt++) {
    const decided = await consider(seen, decide, options);
    const change = "error" in decided ? undefined : effective(decided.change, seen.object);
    if (change === undefined) {
      if (!seen.isFresh) {
        seen = await refreshed(parts, cache, key);
        continue;
      }
      if ("error" in decided) throw decided.error;
      if (seen.object === undefined) throw new StorageError({ code: "notFound" });
      return { object: seen.object, outcome: "unchanged" };
    }
    const written = await write(parts, cache, key, seen.object, change, options);
    if ("object" in written) return written;
    const row = written.conflict.current;
    seen = { object: row === undefined ? undefined : parts.caches.read(cache, row), isFresh: true };
    await seen.object?.convertAhead();
  }
  throw new StorageError({ code: "conflict" });
}

async function refreshed({ caches }: WriteParts, cache: WatchCache, key: ObjectKey): Promise<Seen> {
  return { object: await caches.latest(cache, key), isFresh: true };
}

async function reread({ caches }: WriteParts, { form }: WatchCache, key: ObjectKey): Promise<Seen> {
  const [row] = (await caches.reading(() => caches.store.get(storeKey(form.resource, key)))).rows;
  return { object: row && form.read(key, row.value, row.modRevision), isFresh: true };
}

async function consider(
  { object }: Seen,
  decide: Decide,
  options: UpdateOptions,
): Promise<{ readonly change: Change } | { readonly error: unknown }> {
  try {
    if (object === undefined && options.createIfAbsent !== true) throw new StorageError({ code: "notFound" });
    checkPreconditions(object, options);
    return { change: await decide(object) };
  } catch (error) {
    return { error };
  }
}

function checkPreconditions(object: StoredObject | undefined, { preconditions }: UpdateOptions): void {
  if (object === undefined || preconditions === undefined) return;
  const { uid, resourceVersion } = preconditions;
  if (uid !== undefined) {
    const found = uidOf(object.json());
    if (found !== uid) throw new StorageError({ code: "precondition", field: "UID", wanted: uid, found });
  }
  const found = String(object.modRevision);
  if (resourceVersion !== undefined && found !== resourceVersion) {
    throw new StorageError({ code: "precondition", field: "ResourceVersion", wanted: resourceVersion, found });
  }
}

type EffectiveChange = Exclude<Change, { readonly kind: "none" }>;

/** @returns undefined if the change is a no-op */
function effective(change: Change, current: StoredObject | undefined): EffectiveChange | undefined {
  switch (change.kind) {
    case "none":
      return undefined;
    case "delete":
      return current === undefined ? undefined : change;
    case "put":
      return current !== undefined && current.isStale?.() !== true && isUnchanged(change.object, current)
        ? undefined
        : change;
  }
}

function isUnchanged(next: JsonObject | PreparedObject, current: StoredObject): boolean {
  return next instanceof PreparedObject ? next.isUnchanged : isSameObject(next, current.object());
}

type Conflict = { readonly conflict: Extract<WriteOutcome, { kind: "conflict" }> };

async function write(
  parts: WriteParts,
  cache: WatchCache,
  key: ObjectKey,
  current: StoredObject | undefined,
  change: EffectiveChange,
  options: UpdateOptions,
): Promise<UpdateResult | Conflict> {
  const expectedModRevision = current?.modRevision ?? 0;
  if (change.kind === "delete") {
    if (current === undefined) throw new StorageError({ code: "notFound" });
    if (options.dryRun === true) return { object: current, outcome: "deleted" };
    const request = { key: storeKey(cache.form.resource, key), expectedModRevision };
    const outcome = await writeFenced(parts.caches, { fence: options.fence, expectedModRevision }, (guard) =>
      parts.caches.writing(() => parts.caches.store.delete({ ...request, guard })),
    );
    if (outcome.kind === "conflict") return { conflict: outcome };
    if (parts.sharedReserve.isInUse) releaseSpace(parts, cache, current);
    return { object: current.at(outcome.revision), outcome: "deleted" };
  }
  const outcome = current === undefined ? "created" : "updated";
  if (options.dryRun === true) {
    return { object: cache.form.encode(key, change.object, expectedModRevision), outcome };
  }
  const written = await put(parts, cache, key, change.object, current, options);
  return "conflict" in written ? written : { object: written.object, outcome };
}

/** Stores the first of the object's values that fits. */
async function put(
  parts: WriteParts,
  cache: WatchCache,
  key: ObjectKey,
  object: JsonObject | PreparedObject,
  current: StoredObject | undefined,
  options: WriteOptions,
): Promise<{ readonly object: StoredObject } | Conflict> {
  const { form } = cache;
  const isPrepared = object instanceof PreparedObject;
  const values = isPrepared
    ? object.values
    : storedValues(form.resource, object, {
        encodeForeign: parts.encodeForeign,
        keepsManagedFields: options.keepsManagedFields,
      });
  const decoded = (): JsonObject => (isPrepared ? form.encode(key, object, 0).object() : object);
  let tooLarge: unknown;
  for (const value of values) {
    try {
      return await putValue(parts, cache, key, { value: form.toStorage(key, value), decoded }, current, options);
    } catch (error) {
      if (!(error instanceof StorageError) || error.failure.code !== "tooLarge") throw error;
      tooLarge = error;
    }
  }
  throw tooLarge;
}

async function putValue(
  parts: WriteParts,
  cache: WatchCache,
  key: ObjectKey,
  { value, decoded }: { readonly value: Uint8Array; readonly decoded: () => JsonObject },
  current: StoredObject | undefined,
  options: WriteOptions,
): Promise<{ readonly object: StoredObject } | Conflict> {
  const expectedModRevision = current?.modRevision ?? 0;
  const storedKey = storeKey(cache.form.resource, key);
  const ttlSeconds = options.ttlSeconds ?? parts.defaultTtlSeconds(cache.form.resource);
  const send = (sent: PutRequest): Promise<WriteOutcome> =>
    ttlSeconds > 0 ? putWithLease(parts, sent, ttlSeconds) : parts.caches.store.put(sent);
  const sendOrUseReserve = (request: PutRequest): Promise<WriteOutcome> =>
    send(request).then(
      (outcome) => {
        if (parts.sharedReserve.isInUse) parts.sharedReserve.reset();
        return outcome;
      },
      (error: unknown) => {
        if (!isSpaceExceeded(error)) throw error;
        const change = { resource: cache.form.resource, current, next: decoded(), sizeBytes: value.length };
        return useReserves(parts, change, (reserve) => send({ ...request, ...reserve }), error);
      },
    );
  const outcome = await writeFenced(parts.caches, { fence: options.fence, expectedModRevision }, (guard) =>
    parts.caches.writing(() => sendOrUseReserve({ key: storedKey, value, expectedModRevision, guard })),
  );
  if (outcome.kind === "conflict") return { conflict: outcome };
  const cached = (): StoredObject | undefined => {
    const found = cache.get(key);
    return found?.modRevision === outcome.revision ? found : undefined;
  };
  const object = cached() ?? cache.form.read(key, value, outcome.revision);
  if (value.length < convertedAheadBytesMin || !object.isForeign) return { object };
  // The cache is converting the same row. The client's next request should also find there that the object is large.
  if (cache.problem === undefined) await cache.waitFor(outcome.revision, freshWaitMs);
  const written = cached() ?? object;
  await written.convertAhead();
  return { object: written };
}

type PutRequest = Omit<Parameters<StoreClient["put"]>[0], "leaseId">;

interface RejectedPut {
  readonly resource: StoredResource;
  readonly current: StoredObject | undefined;
  readonly next: JsonObject;
  readonly sizeBytes: number;
}

/** Tries the reserve that needs no account first. @throws `rejection` if the write may use none */
async function useReserves(
  { sharedReserve }: WriteParts,
  { resource, current, next, sizeBytes }: RejectedPut,
  send: (reserve: Pick<PutRequest, "reserve" | "marginBytes">) => Promise<WriteOutcome>,
  rejection: unknown,
): Promise<WriteOutcome> {
  const reserve = reserveFor(resource, current?.object(), next);
  try {
    if (reserve !== undefined) return await send({ reserve });
  } catch (error) {
    if (!isSpaceExceeded(error)) throw error;
  }
  const account = accountFor(resource, current?.object(), next);
  if (account === undefined) throw rejection;
  return sharedReserve.spend(
    account,
    { addedBytes: sizeBytes, supersededBytes: current?.sizeBytes ?? 0 },
    (marginBytes) => send({ reserve: "shared", marginBytes }),
    ({ kind }) => kind === "written",
  );
}

function releaseSpace({ sharedReserve }: WriteParts, { form }: WatchCache, deleted: StoredObject): void {
  // An object that cannot be decoded has no size, and can still be deleted.
  const account = deleted.sizeBytes === 0 ? undefined : accountOf(form.resource, deleted.object());
  if (account !== undefined) sharedReserve.release(account, deleted.sizeBytes);
}

function isSpaceExceeded(error: unknown): boolean {
  return error instanceof StoreError && error.failure.code === "spaceExceeded";
}

async function putWithLease(
  { caches, leases }: WriteParts,
  request: PutRequest,
  ttlSeconds: number,
): Promise<WriteOutcome> {
  try {
    return await caches.store.put({ ...request, leaseId: await leases.lease(ttlSeconds) });
  } catch (error) {
    if (!(error instanceof StoreError) || error.failure.code !== "leaseNotFound") throw error;
    leases.forget(ttlSeconds);
    return caches.store.put({ ...request, leaseId: await leases.lease(ttlSeconds) });
  }
}
