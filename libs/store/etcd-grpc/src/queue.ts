// The queue of keys behind locks and elections, built on KV, leases and watches. Each waiter owns the key
// `<name>/<lease in hex>`, and the oldest key under the prefix is first. Source: etcd client/v3/concurrency defines the
// layout, which clients share.
import { concatBytes, utf8 } from "@triarch/base";
import {
  CompareResult,
  CompareTarget,
  EventType,
  SortOrder,
  SortTarget,
  type CompareInit,
  type Event,
  type KeyValue,
  type RangeRequestInit,
  type RangeResponse,
  type ResponseHeader,
} from "@triarch/etcd-proto";
import { EtcdServerError, type EtcdServer } from "@triarch/etcd-server";
import { GrpcError, grpcCodes, grpcErrorOf } from "./status.ts";

/** The store operations that a queue needs. */
export type QueueStore = Pick<EtcdServer, "range" | "txn" | "deleteRange" | "leaseGrant" | "watch">;

/** The TTL of the lease that is granted when the caller supplies none. */
const leaseTtlSecondsDefault = 60;

/** An entry in the queue. It is lost if `key` is deleted or recreated. */
export interface QueueEntry {
  readonly key: Uint8Array;
  readonly createRevision: number;
}

export interface Entered extends QueueEntry {
  readonly header: ResponseHeader | undefined;
  readonly lease: bigint;
  /** The existing key, if the same lease was already in the queue. */
  readonly previous: KeyValue | undefined;
}

/**
 * Locks and elections act as clients of the store. As in etcd, a store error is returned with its message and the code
 * "unknown".
 */
export async function asStoreClient<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof GrpcError) throw error;
    throw new GrpcError(grpcCodes.unknown, grpcErrorOf(error).message, { cause: error });
  }
}

/** @throws the store's error, for example for an unknown lease */
export async function enter(
  store: QueueStore,
  request: { readonly name: Uint8Array; readonly lease: bigint; readonly value: Uint8Array },
): Promise<Entered> {
  const { value } = request;
  const lease =
    request.lease === 0n ? (await store.leaseGrant({ id: 0n, ttl: leaseTtlSecondsDefault })).id : request.lease;
  const key = concatBytes([prefixOf(request.name), utf8(BigInt.asUintN(64, lease).toString(16))]);
  const { header, succeeded, responses } = await store.txn({
    compare: [createdAt(key, 0)],
    success: [{ requestPut: { key, value, lease } }],
    failure: [{ requestRange: { key } }],
  });
  const previous = succeeded ? undefined : responses[0]?.responseRange?.kvs[0];
  return { header, key, lease, previous, createRevision: previous?.createRevision ?? header?.revision ?? 0 };
}

/**
 * Waits until no earlier entry remains, and deletes this entry if the wait fails.
 * @returns false if the entry was lost
 * @throws GrpcError if `signal` aborts, or the error of a failed read
 */
export async function reachFront(
  store: QueueStore,
  name: Uint8Array,
  entry: QueueEntry,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    for (;;) {
      const before = { ...inQueue(name, SortOrder.descend), maxCreateRevision: entry.createRevision - 1 };
      const { header, kvs } = await store.range(before);
      const [last] = kvs;
      // The entry's lease can end at any time, even before the first read.
      if (last === undefined) return await isHeld(store, entry);
      await deleted(store, last.key, (header?.revision ?? 0) + 1, signal);
    }
  } catch (error) {
    await leave(store, entry).catch(() => undefined); // the key expires with its lease anyway
    throw error;
  }
}

async function isHeld(store: QueueStore, { key, createRevision }: QueueEntry): Promise<boolean> {
  const { kvs } = await store.range({ key });
  return kvs[0]?.createRevision === createRevision;
}

/** Reads the first entry of the queue, if there is one. */
export function front(store: QueueStore, name: Uint8Array): Promise<RangeResponse> {
  return store.range(inQueue(name, SortOrder.ascend));
}

/** Deletes the entry if it still exists. */
export async function leave(store: QueueStore, entry: QueueEntry): Promise<ResponseHeader | undefined> {
  const { key, createRevision } = entry;
  const { header } = await store.txn({
    compare: [createdAt(key, createRevision)],
    success: [{ requestDeleteRange: { key } }],
  });
  return header;
}

/** @returns undefined if the entry was lost */
export async function putValue(
  store: QueueStore,
  { key, createRevision }: QueueEntry,
  write: { readonly value: Uint8Array; readonly lease: bigint },
): Promise<ResponseHeader | undefined> {
  const { header, succeeded } = await store.txn({
    compare: [createdAt(key, createRevision)],
    success: [{ requestPut: { key, ...write } }],
  });
  return succeeded ? header : undefined;
}

export function prefixOf(name: Uint8Array): Uint8Array {
  return concatBytes([name, utf8("/")]);
}

/** The end of the range of all keys with this prefix, which ends in "/". */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const end = prefix.slice();
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  return end;
}

/** Resolves with the first defined result of `select`, or with undefined if the start revision has been compacted. */
export function changed<T>(
  store: QueueStore,
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array; readonly startRevision: number },
  select: (event: Event) => T | undefined,
  signal: AbortSignal,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => end(() => reject(new GrpcError(grpcCodes.cancelled, "context canceled")));
    const end = (settle: () => void): void => {
      signal.removeEventListener("abort", onAbort);
      watch.close();
      settle();
    };
    const watch = store.watch(
      { ...range, prevKv: false },
      {
        onEvents: (events) => {
          for (const event of events) {
            const found = select(event);
            if (found === undefined) continue;
            end(() => resolve(found));
            break;
          }
          return true;
        },
        onProgress: () => undefined,
        onCompacted: () => end(() => resolve(undefined)),
        onStopped: () => end(() => reject(new EtcdServerError({ code: "stopped" }))),
      },
    );
    if (signal.aborted) onAbort();
    else signal.addEventListener("abort", onAbort, { once: true });
  });
}

async function deleted(store: QueueStore, key: Uint8Array, startRevision: number, signal: AbortSignal): Promise<void> {
  const single = { key, rangeEnd: new Uint8Array(0), startRevision };
  await changed(store, single, ({ type }) => (type === EventType.delete ? true : undefined), signal);
}

function inQueue(name: Uint8Array, sortOrder: number): RangeRequestInit {
  const key = prefixOf(name);
  return { key, rangeEnd: prefixEnd(key), limit: 1, sortOrder, sortTarget: SortTarget.create };
}

function createdAt(key: Uint8Array, createRevision: number): CompareInit {
  return { key, target: CompareTarget.create, result: CompareResult.equal, createRevision };
}
