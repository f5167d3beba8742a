// Test fixtures for resource storage: resources, a recording sink and a fake clock.
import { type Timers, utf8Text } from "@triarch/base";
import type { JsonObject } from "@triarch/apimachinery";
import { memoryStore, type MemoryStore } from "@triarch/etcd-server";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import {
  type FieldMatcher,
  type LabelMatcher,
  openResourceStore,
  type ResourceStore,
  type ResourceStoreOptions,
  StorageError,
  type StoredResource,
  type WatchEnd,
  type WatchEvent,
  type WatchOptions,
  type WatchSink,
  type WatchSubscription,
} from "../src/index.ts";

export const configMaps: StoredResource = {
  group: "",
  version: "v1",
  resource: "configmaps",
  kind: "ConfigMap",
  namespaced: true,
  storagePrefix: "/registry/configmaps",
};

export const pods: StoredResource = { ...configMaps, resource: "pods", kind: "Pod", storagePrefix: "/registry/pods" };
export const events: StoredResource = {
  ...configMaps,
  resource: "events",
  kind: "Event",
  storagePrefix: "/registry/events",
};
export const nodes: StoredResource = {
  ...configMaps,
  resource: "nodes",
  kind: "Node",
  namespaced: false,
  storagePrefix: "/registry/minions",
};

export function configMap(
  namespace: string,
  name: string,
  rest: { readonly labels?: Readonly<Record<string, string>>; readonly data?: JsonObject; readonly uid?: string } = {},
): JsonObject {
  const { labels, data, uid } = rest;
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: {
      name,
      namespace,
      ...(uid === undefined ? {} : { uid }),
      ...(labels === undefined ? {} : { labels }),
    },
    ...(data === undefined ? {} : { data }),
  };
}

export function pod(namespace: string, name: string, nodeName: string): JsonObject {
  return { apiVersion: "v1", kind: "Pod", metadata: { name, namespace }, spec: { nodeName } };
}

/** The subset of a pod's selector fields that the tests use. */
export function testFields(resource: StoredResource, object: JsonObject): Readonly<Record<string, string>> {
  const metadata = object["metadata"] as { readonly name: string; readonly namespace?: string };
  const spec = object["spec"] as { readonly nodeName?: string } | undefined;
  return {
    "metadata.name": metadata.name,
    ...(resource.namespaced ? { "metadata.namespace": metadata.namespace ?? "" } : {}),
    ...(resource.kind === "Pod" ? { "spec.nodeName": spec?.nodeName ?? "" } : {}),
  };
}

export function label(key: string, value: string): LabelMatcher {
  return { matches: (labels) => labels[key] === value };
}

export function field(name: string, value: string): FieldMatcher {
  return {
    matches: (fields) => fields[name] === value,
    exactly: (wanted) => (wanted === name ? value : undefined),
  };
}

/** Runs a few turns of the event loop, so that pending work completes. */
export async function settle(turns = 5): Promise<void> {
  for (let i = 0; i < turns; i++) await new Promise<void>((resolve) => setImmediate(resolve));
}

export interface Fixture {
  readonly store: MemoryStore;
  readonly resources: ResourceStore;
  readonly clock: FakeClock;
  readonly timers: Timers;
  /** Moves the clock, and lets pending work complete around each timer. */
  readonly pass: (byMs: number) => Promise<void>;
  /** Another API server on the same store. */
  readonly another: (options?: Partial<ResourceStoreOptions>) => ResourceStore;
  readonly close: () => Promise<void>;
}

export function openFixture(options: Partial<ResourceStoreOptions> = {}): Fixture {
  const clock = new FakeClock();
  const store = memoryStore({ clock });
  const opened: ResourceStore[] = [];
  const another = (more: Partial<ResourceStoreOptions> = {}): ResourceStore => {
    const resourceStore = openResourceStore(
      { store, clock, timers: clock, fieldsOf: testFields, ...options, ...more },
      { platform: systemPlatform },
    );
    opened.push(resourceStore);
    return resourceStore;
  };
  return {
    store,
    resources: another(),
    clock,
    timers: clock,
    pass: (byMs) => clock.pass(byMs, settle),
    another,
    close: async () => {
      for (const resourceStore of opened) await resourceStore.close();
      await store.close();
    },
  };
}

/** Records a watch as lines: `ADDED ns/name@revision`, `BOOKMARK @revision [end]`. */
export class Recorder implements WatchSink {
  readonly events: WatchEvent[] = [];
  ended: WatchEnd | undefined;
  idles = 0;
  /** The number of events that it accepts before it reports that it is full. */
  capacity = Infinity;
  subscription: WatchSubscription | undefined;
  #waiting: { readonly done: () => boolean; readonly resolve: () => void }[] = [];

  static on(resources: ResourceStore, resource: StoredResource, options: Partial<WatchOptions> = {}): Recorder {
    const recorder = new Recorder();
    recorder.subscription = resources.watch(resource, { timeoutMs: 3_600_000, ...options }, recorder);
    return recorder;
  }

  event(event: WatchEvent): boolean {
    if (this.ended !== undefined) throw new Error("an event after the end");
    this.events.push(event);
    this.capacity -= 1;
    this.#wake();
    return this.capacity > 0;
  }

  idle(): void {
    this.idles += 1;
  }

  end(end: WatchEnd): void {
    if (this.ended !== undefined) throw new Error("a second end");
    this.ended = end;
    this.#wake();
  }

  get lines(): string[] {
    return this.events.map((event) =>
      event.kind === "bookmark"
        ? `BOOKMARK @${event.revision}${event.initialEventsEnd ? " end" : ""}`
        : `${event.type} ${event.object.namespace}/${event.object.name}@${event.object.modRevision}`,
    );
  }

  count(events: number): Promise<void> {
    return this.#until(() => this.events.length >= events);
  }

  async finished(): Promise<WatchEnd | undefined> {
    await this.#until(() => this.ended !== undefined);
    return this.ended;
  }

  #until(done: () => boolean): Promise<void> {
    if (done()) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ done, resolve }));
  }

  #wake(): void {
    const ready = this.#waiting.filter(({ done }) => done());
    this.#waiting = this.#waiting.filter((waiter) => !ready.includes(waiter));
    for (const { resolve } of ready) resolve();
  }
}

/** The failure a promise rejects with. */
export async function failureOf(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    if (error instanceof StorageError) return error.failure;
    throw error;
  }
  throw new Error("it did not fail");
}

export function jsonOf(bytes: Uint8Array): unknown {
  return JSON.parse(utf8Text(bytes));
}

export function names(list: {
  readonly items: readonly { readonly namespace: string; readonly name: string }[];
}): string[] {
  return list.items.map(({ namespace, name }) => (namespace === "" ? name : `${namespace}/${name}`));
}
