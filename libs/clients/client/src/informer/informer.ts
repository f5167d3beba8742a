// The reflector and the informer around it: list, then watch from the list's revision. A broken watch resumes from the
// last revision seen, on any server. If that revision is unusable, the informer relists and emits the difference.
import { isDeepStrictEqual } from "node:util";
import { type Clock, nextBackoffMs, type Rng, type Timers } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { ApiError, type KubeClient, type KubeObject, type WatchEvent } from "../types.ts";
import { Indexer, objectKey, type IndexFunction } from "./indexer.ts";
import { listAll, type CacheSource } from "./listing.ts";
import { resumeDelayMs } from "./resume-delay.ts";
import type { StandbyCache } from "./standby-cache.ts";
import type { InformerEvent, SharedInformer } from "./types.ts";

/** Wait after a failure, doubling, with jitter. */
const backoffFirstMs = 50;
const backoffMaxMs = 10_000;
/** The `timeoutSeconds` of a watch is between this time and twice this time. */
const watchSeconds = 300;
/** A watch that outlives its timeout by this much is treated as a half-open connection. */
const watchOverdueSeconds = 30;
/** Consecutive watches that the server may reject before the informer relists. */
const rejectionsMax = 3;
/** An optional resource that is not served is listed again after this time, or up to twice this time. */
const unservedRetryMs = 10_000;

export interface InformerOptions<T extends KubeObject> extends CacheSource<T> {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly indexers?: Readonly<Record<string, IndexFunction<T>>>;
  readonly logger?: Logger;
  /** Of the same source. Its objects replace the first list. */
  readonly standby?: Pick<StandbyCache<T>, "take"> | undefined;
  /**
   * The API may stop or start serving the resource, as during an upgrade or its roll-back. While it responds with 404,
   * the informer counts as synced and is empty.
   */
  readonly optional?: boolean;
  /** Follows the events of each list. A store that has gone back in time always causes one. */
  readonly onListed?: () => void;
  /** Drives the deadline of each watch. */
  readonly timers?: Timers;
}

export function createInformer<T extends KubeObject>(
  options: InformerOptions<T>,
  { platform }: WithPlatform,
): SharedInformer<T> {
  return new ReflectedInformer(platform, options);
}

class ReflectedInformer<T extends KubeObject> implements SharedInformer<T> {
  readonly #platform: Platform;
  readonly #options: InformerOptions<T>;
  readonly #indexer: Indexer<T>;
  #handlers: ((event: InformerEvent<T>) => void)[] = [];
  #synced = false;
  #served = true;
  /** When the current watch started or last delivered a change. */
  #activeAtMs = 0;
  /** The resourceVersion at which the next watch starts. Undefined when a list is needed first. */
  #resourceVersion: string | undefined;

  constructor(platform: Platform, options: InformerOptions<T>) {
    this.#platform = platform;
    this.#options = options;
    this.#indexer = new Indexer(options.indexers);
  }

  get resourceVersion(): string | undefined {
    return this.#resourceVersion;
  }

  get lister(): Indexer<T> {
    return this.#indexer;
  }

  get hasSynced(): boolean {
    return this.#synced;
  }

  get isServed(): boolean {
    return this.#served;
  }

  onChange(handler: (event: InformerEvent<T>) => void, signal?: AbortSignal): void {
    if (signal?.aborted === true) return;
    this.#handlers = [...this.#handlers, handler];
    signal?.addEventListener("abort", () => (this.#handlers = this.#handlers.filter((other) => other !== handler)));
    for (const object of this.#indexer.list()) this.#deliver(handler, { type: "added", object });
  }

  start(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(new DOMException("stopped before the first list", "AbortError"));
      if (signal.aborted) onAbort();
      signal.addEventListener("abort", onAbort, { once: true });
      this.#run(signal, resolve).catch(reject);
    });
  }

  async #run(signal: AbortSignal, onSynced: () => void): Promise<void> {
    const { rng, clock } = this.#options;
    let backoffMs = backoffFirstMs;
    let rejections = 0;
    while (!signal.aborted) {
      let watchedFrom: string | undefined;
      let failure: unknown;
      const startedMs = clock.monotonicMs();
      const timeoutSeconds = watchSeconds + rng.int(watchSeconds);
      try {
        if (this.#resourceVersion === undefined) {
          await this.#list(signal);
          this.#synced = true;
          onSynced();
        }
        watchedFrom = this.#resourceVersion;
        await this.#watch(timeoutSeconds, signal);
      } catch (error) {
        failure = error;
      }
      if (signal.aborted) return;
      if (this.#options.optional === true && failure instanceof ApiError && failure.code === 404) {
        this.#becomeUnserved();
        onSynced();
        const retryMs = unservedRetryMs + rng.int(unservedRetryMs);
        await this.#platform.timers.sleep(retryMs, { signal }).catch(() => undefined);
        continue;
      }
      const wasHealthy =
        watchedFrom !== undefined &&
        (this.#resourceVersion !== watchedFrom || clock.monotonicMs() - startedMs > backoffMaxMs);
      if (wasHealthy) backoffMs = backoffFirstMs;
      rejections = !wasHealthy && failure instanceof ApiError && failure.code !== 429 ? rejections + 1 : 0;
      if (isExpired(failure) || rejections >= rejectionsMax) this.#resourceVersion = undefined;
      if (failure !== undefined) this.#logFailure(watchedFrom === undefined ? "list" : "watch", failure, wasHealthy);
      const nowMs = clock.monotonicMs();
      const wasCutOff = watchedFrom !== undefined && nowMs - startedMs < timeoutSeconds * 1_000;
      const waitMs = resumeDelayMs(backoffMs, wasCutOff ? nowMs - this.#activeAtMs : undefined, rng);
      await this.#platform.timers.sleep(waitMs, { signal }).catch(() => undefined);
      backoffMs = nextBackoffMs(backoffMs, { firstMs: backoffFirstMs, maxMs: backoffMaxMs });
    }
  }

  #becomeUnserved(): void {
    const { logger, ref } = this.#options;
    if (this.#served) logger?.info({ resource: ref.resource }, "the resource is not served, waiting for it");
    this.#served = false;
    this.#synced = true;
    this.#resourceVersion = undefined;
    for (const key of [...this.#indexer.keys()]) this.#remove(key);
  }

  /** Compaction and the loss of a working connection are routine; anything else needs an operator's attention. */
  #logFailure(verb: string, error: unknown, wasHealthy: boolean): void {
    const { logger, ref } = this.#options;
    const routine = isExpired(error) || (wasHealthy && !(error instanceof ApiError));
    logger?.[routine ? "info" : "warn"]({ resource: ref.resource, error: String(error) }, `${verb} failed, retrying`);
  }

  async #list(signal: AbortSignal): Promise<void> {
    const { client, standby } = this.#options;
    const { objects, resourceVersion } =
      (await standby?.take(signal)) ?? (await listAll(client, this.#options, signal));
    this.#served = true;
    for (const key of [...this.#indexer.keys()]) if (!objects.has(key)) this.#remove(key);
    for (const [key, object] of objects) this.#put(key, object);
    this.#resourceVersion = resourceVersion;
    this.#options.onListed?.();
  }

  /** Returns when the server ends the watch as planned. */
  async #watch(timeoutSeconds: number, signal: AbortSignal): Promise<void> {
    const { client, ref, select, clock, timers = this.#platform.timers } = this.#options;
    signal.throwIfAborted();
    this.#activeAtMs = clock.monotonicMs();
    const stop = new AbortController();
    const deadline = timers.after((timeoutSeconds + watchOverdueSeconds) * 1_000, () =>
      stop.abort(new Error("the server did not end the watch at its timeout")),
    );
    const onAbort = (): void => {
      deadline.cancel();
      stop.abort(signal.reason);
    };
    signal.addEventListener("abort", onAbort);
    try {
      const resourceVersion = this.#resourceVersion ?? "0";
      await this.#consume(client.watch<T>(ref, { ...select, resourceVersion, timeoutSeconds, signal: stop.signal }));
    } finally {
      deadline.cancel();
      signal.removeEventListener("abort", onAbort);
    }
  }

  #transform(object: T): T {
    return this.#options.transform?.(object) ?? object;
  }

  async #consume(events: AsyncIterable<WatchEvent<T>>): Promise<void> {
    for await (const event of events) {
      switch (event.type) {
        case "ADDED":
        case "MODIFIED":
          this.#put(objectKey(event.object), this.#transform(event.object));
          break;
        case "DELETED":
          this.#remove(objectKey(event.object), event.object);
          break;
        case "BOOKMARK":
          break;
        case "ERROR":
          throw new ApiError(event.object.code ?? 500, event.object);
      }
      if (event.type !== "BOOKMARK") this.#activeAtMs = this.#options.clock.monotonicMs();
      this.#resourceVersion = event.object.metadata?.resourceVersion ?? this.#resourceVersion;
    }
  }

  #put(key: string, object: T): void {
    const previous = this.#indexer.get(key);
    if (previous !== undefined && isUnchanged(previous, object)) return;
    this.#indexer.set(key, object);
    // The same name with another uid is a new object, so the previous one was deleted.
    if (previous !== undefined && previous.metadata?.uid !== object.metadata?.uid) {
      this.#emit({ type: "deleted", object: previous });
      this.#emit({ type: "added", object });
    } else {
      this.#emit(previous === undefined ? { type: "added", object } : { type: "updated", object, previous });
    }
  }

  #remove(key: string, last?: T): void {
    const previous = this.#indexer.delete(key);
    const object = last ?? previous;
    if (previous !== undefined && object !== undefined) this.#emit({ type: "deleted", object });
  }

  #emit(event: InformerEvent<T>): void {
    for (const handler of this.#handlers) this.#deliver(handler, event);
  }

  #deliver(handler: (event: InformerEvent<T>) => void, event: InformerEvent<T>): void {
    try {
      handler(event);
    } catch (error) {
      const { logger, ref } = this.#options;
      const details = { resource: ref.resource, key: objectKey(event.object), err: error };
      if (logger === undefined) process.emitWarning(`${ref.resource} event handler failed: ${String(error)}`);
      else logger.error(details, "event handler failed");
    }
  }
}

/** After a revert of the servers' disks, a version may name other content. The items of a list have no kind. */
function isUnchanged(previous: KubeObject, object: KubeObject): boolean {
  const version = object.metadata?.resourceVersion;
  if (version === undefined || previous.metadata?.resourceVersion !== version) return false;
  const untyped = { apiVersion: undefined, kind: undefined };
  return isDeepStrictEqual({ ...previous, ...untyped }, { ...object, ...untyped });
}

function isExpired(error: unknown): boolean {
  return error instanceof ApiError && (error.code === 410 || error.reason === "Expired" || error.reason === "Gone");
}
