// A minimal controller that reconciles the changed objects of one resource, one at a time. The API server uses it for
// the objects that configure it. Every server runs it, so reconciliation must be idempotent.
import type { ResourceInfo } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { type Logger, type Registry, workQueueMetrics, type WorkQueueMetrics } from "@triarch/telemetry";
import {
  type EncodedObject,
  followResource,
  objectInStages,
  type ResourceFollower,
  type ResourceStore,
  type WatchEvent,
} from "@triarch/api-storage";
import { pauseWhenDue, runStages } from "../request/pause.ts";

export interface ObjectControllerOptions {
  readonly store: ResourceStore;
  readonly resource: ResourceInfo;
  readonly logger: Logger;
  /** Gets the `workqueue_*` series, named after the resource. */
  readonly metrics?: Registry | undefined;
  /**
   * Reconciles one object. It is called again after each change, and after `retryMs` if it throws.
   * @returns the delay in milliseconds before the next call, or undefined
   */
  readonly reconcile: (object: JsonObject) => Promise<number | undefined>;
  /** Other resources whose changes affect objects of this one. */
  readonly causes?: readonly {
    readonly resource: ResourceInfo;
    /** Whether a change of `other` affects `object`. */
    readonly concerns: (object: JsonObject, other: EncodedObject) => boolean;
  }[];
}

export interface ObjectController {
  /** Queues an object for a reason other than a change. */
  enqueue(name: string): void;
  /** Resolves after the reconciliation in flight has finished. */
  close(): Promise<void>;
}

const retryMs = 1_000;

/** The queue and the map each hold at most one entry per object. */
export function startObjectController(platform: Platform, options: ObjectControllerOptions): ObjectController {
  const controller = new QueueController(platform, options);
  controller.start();
  return controller;
}

class QueueController implements ObjectController {
  readonly #platform: Platform;
  readonly #options: ObjectControllerOptions;
  readonly #objects = new Map<string, EncodedObject>();
  /** Each name with the time at which it was added. */
  readonly #queue = new Map<string, number>();
  readonly #metrics: WorkQueueMetrics | undefined;
  readonly #timers = new Set<PlatformTimer>();
  readonly #followers: ResourceFollower[] = [];
  #running: Promise<void> | undefined;
  #closed = false;

  constructor(platform: Platform, options: ObjectControllerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#metrics = options.metrics && workQueueMetrics(options.metrics, options.resource.resource);
  }

  start(): void {
    const { store, resource, causes = [] } = this.#options;
    this.#followers.push(followResource(store, resource, (event) => this.#onOwn(event), { platform: this.#platform }));
    for (const { resource: cause, concerns } of causes) {
      const onCause = (event: WatchEvent & { readonly kind: "object" }): void => {
        // An object's own change has queued it, and it is decoded in slices there.
        for (const [name, object] of this.#objects)
          if (object !== event.object && concerns(object.object(), event.object)) this.#add(name);
      };
      this.#followers.push(followResource(store, cause, onCause, { platform: this.#platform }));
    }
  }

  #onOwn(event: WatchEvent & { readonly kind: "object" }): void {
    const { name } = event.object;
    if (event.type === "DELETED") this.#objects.delete(name);
    else {
      this.#objects.set(name, event.object);
      this.#add(name);
    }
  }

  enqueue(name: string): void {
    if (this.#objects.has(name)) this.#add(name);
  }

  #add(name: string): void {
    if (this.#closed) return;
    if (!this.#queue.has(name)) {
      this.#queue.set(name, this.#platform.clock.monotonicMs());
      this.#metrics?.added();
    }
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
      // A name was queued after the last check of the queue.
      const [late] = this.#queue.keys();
      if (late !== undefined) this.#add(late);
    });
  }

  async #run(): Promise<void> {
    for (const [name, addedMs] of this.#queue) {
      this.#queue.delete(name);
      const startedMs = this.#platform.clock.monotonicMs();
      this.#metrics?.started((startedMs - addedMs) / 1000);
      const object = this.#objects.get(name);
      if (object === undefined || this.#closed) continue;
      const again = await this.#reconcile(name, object);
      this.#metrics?.finished((this.#platform.clock.monotonicMs() - startedMs) / 1000);
      if (again !== undefined) this.#after(again, () => this.#add(name));
    }
  }

  async #reconcile(name: string, object: EncodedObject): Promise<number | undefined> {
    const { resource, logger, reconcile } = this.#options;
    try {
      return await reconcile(await runStages(objectInStages(object), pauseWhenDue(this.#platform)));
    } catch (error) {
      if (this.#closed) return undefined;
      logger.warn({ resource: resource.resource, name, error }, "failed to update an object's status");
      this.#metrics?.retried();
      return retryMs;
    }
  }

  #after(ms: number, action: () => void): void {
    if (this.#closed) return;
    const timer = this.#platform.timers.after(ms, () => {
      this.#timers.delete(timer);
      action();
    });
    this.#timers.add(timer);
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const timer of this.#timers) timer.cancel();
    for (const follower of this.#followers) follower.close();
    await this.#running;
  }
}
