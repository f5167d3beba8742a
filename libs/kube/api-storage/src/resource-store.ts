// Wires the caches, writes, lists and watches into a `ResourceStore`. See types.ts for its contract.
import type { Clock, Timers } from "@triarch/base";
import type { JsonObject } from "@triarch/apimachinery";
import type { StoreClient } from "@triarch/etcd-server";
import type { Platform, WithPlatform } from "@triarch/platform";
import { Caches } from "./caches.ts";
import { watchBufferEventsMax } from "./client-watch.ts";
import { StorageError } from "./errors.ts";
import type { EventRingLimits } from "./event-ring.ts";
import { SharedLeases } from "./leases.ts";
import { SharedReserve } from "./shared-reserve.ts";
import { listObjects } from "./lists.ts";
import { readPoint } from "./resource-version.ts";
import type { ConvertElsewhere, DecodeForeign } from "./stored-form.ts";
import type { FieldsOf, MessageOf, TransformerOf } from "./stored-object.ts";
import type { EncodeForeign, PreparedObject } from "./stored-values.ts";
import type {
  Decide,
  EncodedObject,
  GetOptions,
  ListOptions,
  ListResult,
  LoadProgress,
  ObjectKey,
  ResourceStore,
  StoredResource,
  UpdateOptions,
  UpdateResult,
  WatchOptions,
  WatchSink,
  WatchSubscription,
  WriteOptions,
} from "./types.ts";
import type { WatchCache } from "./watch-cache.ts";
import { startWatch } from "./watches.ts";
import { createObject, updateObject, type WriteParts } from "./writes.ts";

/** Kubernetes keeps an event for an hour after it was last written. */
const eventTtlSeconds = 3_600;

export interface ResourceStoreOptions {
  /** The caller owns the store, so `close` does not close it. */
  readonly store: StoreClient;
  /** Extracts the values for field selectors, normally through the kind's strategy. Default: name and namespace. */
  readonly fieldsOf?: FieldsOf;
  /** Default: no object has a protobuf message. */
  readonly messageOf?: MessageOf;
  /** Decodes values that Kubernetes wrote. Without it, protobuf values are "corrupt". */
  readonly decodeForeign?: DecodeForeign;
  /** For large protobuf rows. Default: they are converted on this thread. */
  readonly convertElsewhere?: ConvertElsewhere;
  /** For an object whose JSON is too large for the store. It needs `decodeForeign`. */
  readonly encodeForeign?: EncodeForeign;
  /** Default: values are stored as plaintext. */
  readonly transformerOf?: TransformerOf | undefined;
  /** Called when loading or watching a resource has failed and will be retried. */
  readonly onTrouble?: (resource: StoredResource, failure: string) => void;
  /** Reports on the load of a cache that takes more than a few seconds. */
  readonly onLoading?: (resource: StoredResource, progress: LoadProgress) => void;
  readonly clock?: Clock;
  readonly timers?: Timers;
  readonly ringLimits?: EventRingLimits;
  readonly watchBufferEventsMax?: number;
}

export function openResourceStore(options: ResourceStoreOptions, { platform }: WithPlatform): ResourceStore {
  return new CachedResourceStore(platform, options);
}

class CachedResourceStore implements ResourceStore {
  readonly #caches: Caches;
  readonly #writes: WriteParts;
  readonly #bufferEventsMax: number;

  constructor(platform: Platform, options: ResourceStoreOptions) {
    const { store } = options;
    const clock = options.clock ?? platform.clock;
    this.#caches = new Caches({
      store,
      clock,
      timers: options.timers ?? platform.timers,
      fieldsOf: options.fieldsOf ?? nameFields,
      messageOf: options.messageOf ?? noMessage,
      transformerOf: options.transformerOf,
      decodeForeign: options.decodeForeign,
      convertElsewhere: options.convertElsewhere,
      indexedFields: (resource) => indexedFields[resource.storagePrefix] ?? [],
      onTrouble: options.onTrouble ?? (() => undefined),
      onLoading: options.onLoading ?? (() => undefined),
      ...(options.ringLimits === undefined ? {} : { ringLimits: options.ringLimits }),
    });
    this.#writes = {
      caches: this.#caches,
      encodeForeign: options.encodeForeign,
      leases: new SharedLeases(clock, (ttlSeconds) => store.leaseGrant(ttlSeconds)),
      sharedReserve: new SharedReserve(clock),
      defaultTtlSeconds: (resource) => (resource.storagePrefix === "/registry/events" ? eventTtlSeconds : 0),
    };
    this.#bufferEventsMax = options.watchBufferEventsMax ?? watchBufferEventsMax;
  }

  async create(
    resource: StoredResource,
    key: ObjectKey,
    object: JsonObject | PreparedObject,
    options: WriteOptions = {},
  ): Promise<EncodedObject> {
    return createObject(this.#writes, this.#caches.of(resource), key, object, options);
  }

  async get(resource: StoredResource, key: ObjectKey, options: GetOptions = {}): Promise<EncodedObject> {
    const cache = this.#caches.of(resource);
    const point = readPoint(options.resourceVersion);
    const object =
      point.kind === "latest"
        ? await this.#caches.latest(cache, key)
        : await this.#notOlderThan(cache, key, point.kind === "any" ? 1 : point.revision);
    if (object === undefined) throw new StorageError({ code: "notFound" });
    return object;
  }

  async #notOlderThan(cache: WatchCache, key: ObjectKey, revision: number): Promise<EncodedObject | undefined> {
    const caches = this.#caches;
    if (cache.problem !== undefined && (await caches.bypassesCache(cache, revision))) return caches.latest(cache, key);
    await caches.waitFor(cache, revision);
    return cache.get(key);
  }

  async list(resource: StoredResource, options: ListOptions = {}): Promise<ListResult> {
    return listObjects(this.#caches, this.#caches.of(resource), options);
  }

  async update(
    resource: StoredResource,
    key: ObjectKey,
    decide: Decide,
    options: UpdateOptions = {},
  ): Promise<UpdateResult> {
    return updateObject(this.#writes, this.#caches.of(resource), key, decide, options);
  }

  async delete(
    resource: StoredResource,
    key: ObjectKey,
    decide: Decide = () => ({ kind: "delete" }),
    options: UpdateOptions = {},
  ): Promise<UpdateResult> {
    return this.update(resource, key, decide, options);
  }

  watch(resource: StoredResource, options: WatchOptions, sink: WatchSink): WatchSubscription {
    return startWatch({ caches: this.#caches, bufferEventsMax: this.#bufferEventsMax }, resource, options, sink);
  }

  async start(resources: readonly StoredResource[], signal?: AbortSignal): Promise<void> {
    const caches = resources.map((resource) => this.#caches.require(resource));
    while (signal?.aborted !== true && !this.#caches.signal.aborted) {
      const loaded = await Promise.all(caches.map((cache) => cache.waitFor(1, startPollMs)));
      if (loaded.every((isLoaded) => isLoaded)) return;
    }
    throw new StorageError({ code: "unavailable", message: this.problem() ?? "the server is stopping" });
  }

  defer(resources: readonly StoredResource[]): () => void {
    const caches = resources.map((resource) => this.#caches.deferred(resource));
    return () => caches.forEach((cache) => cache.start());
  }

  isLoaded(resource: StoredResource): boolean {
    return (this.#caches.find(resource)?.revision ?? 0) > 0;
  }

  peek(resource: StoredResource, key: ObjectKey): EncodedObject | undefined {
    return this.#caches.find(resource)?.get(key);
  }

  peekAll(resource: StoredResource, namespace: string): readonly EncodedObject[] {
    const cache = this.#caches.find(resource);
    return cache === undefined || cache.count === 0 ? [] : cache.list(namespace);
  }

  peekedState(resource: StoredResource): number {
    return this.#caches.find(resource)?.newestChange ?? -1;
  }

  count(resource: StoredResource): number {
    return this.#caches.find(resource)?.count ?? 0;
  }

  counts(): ReturnType<ResourceStore["counts"]> {
    return this.#caches
      .all()
      .filter(({ form }) => this.isLoaded(form.resource))
      .map(({ form: { resource }, count }) => ({ group: resource.group, resource: resource.resource, count }));
  }

  forget(resource: StoredResource): void {
    this.#caches.forget(resource);
  }

  problem(): string | undefined {
    const waiting = this.#caches.firstMissing();
    return waiting === undefined ? undefined : `${waiting.form.resource.resource}: ${waiting.problem ?? ""}`;
  }

  close(): Promise<void> {
    return this.#caches.close();
  }
}

/** Fields that many watches select on. Every kubelet watches the pods of its own node. */
const indexedFields: Readonly<Record<string, readonly string[]>> = { "/registry/pods": ["spec.nodeName"] };
/** How often `start` checks whether its signal has aborted. */
const startPollMs = 250;

function noMessage({ kind }: StoredResource): never {
  throw new Error(`no protobuf message of a ${kind} is known here`);
}

function nameFields(resource: StoredResource, object: JsonObject): Readonly<Record<string, string>> {
  const { name, namespace } = object["metadata"] as { readonly name?: string; readonly namespace?: string };
  return resource.namespaced
    ? { "metadata.name": name ?? "", "metadata.namespace": namespace ?? "" }
    : { "metadata.name": name ?? "" };
}
