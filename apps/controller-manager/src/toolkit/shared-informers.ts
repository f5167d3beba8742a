// One informer per resource for all controllers, and the indexes that keep a reconcile from scanning a namespace.
import { setMaxListeners } from "node:events";
import { labelSelectorMatcher, selectorCache, type LabelSelector, type Pod } from "@triarch/apimachinery";
import {
  createInformer,
  type IndexFunction,
  type InformerOptions,
  type KubeObject,
  type ResourceRef,
  type SharedInformer,
  type StandbyCache,
} from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { controllerOf } from "@triarch/reconcile";
import { keyOf, withoutManagedFields, type StandbyCaches } from "./standby-caches.ts";

/** Name of the index by the uid of an object's controller. */
export const controllerIndex = "controller";

/** Name of the index by the node that a pod is bound to. */
export const nodeIndex = "node";

type Dependencies = Required<Pick<InformerOptions<KubeObject>, "client" | "clock" | "rng" | "logger">>;
type Select = NonNullable<InformerOptions<KubeObject>["select"]>;

/** Cached objects have no `managedFields`; an update that omits the field leaves it unchanged. */
export class SharedInformers {
  readonly #platform: Platform;
  readonly #dependencies: Dependencies;
  readonly #standby: StandbyCaches;
  readonly #informers = new Map<string, SharedInformer<KubeObject>>();
  readonly #syncs = new Map<string, Promise<void>>();
  #requested = new Set<string>();

  constructor(platform: Platform, dependencies: Dependencies, standby: StandbyCaches = new Map()) {
    this.#standby = standby;
    this.#platform = platform;
    this.#dependencies = dependencies;
  }

  /** Request each resource once before `start`. All have the indexes `namespace` and `controller`; pods also `node`. */
  get<T extends KubeObject>(ref: ResourceRef): SharedInformer<T> {
    return this.#request(keyOf(ref), ref, {});
  }

  /** As `get`, but it caches only the objects of one name, in every namespace. `open` never returns it. */
  named<T extends KubeObject>(ref: ResourceRef, name: string): SharedInformer<T> {
    return this.#request(`${keyOf(ref)}/${name}`, ref, { fieldSelector: `metadata.name=${name}` });
  }

  /**
   * As `get`, for a resource that the API does not serve during an upgrade or after its roll-back. It is empty and
   * `isServed` is false then, and no controller waits for it. `open` never returns it.
   */
  optional<T extends KubeObject>(ref: ResourceRef, select: Select = {}): SharedInformer<T> {
    return this.#request(`${keyOf(ref)}?${JSON.stringify(select)}`, ref, select, true);
  }

  /** After `start`: the shared informer if there is one, otherwise an optional, metadata-only one that stops with `signal`. */
  open(ref: ResourceRef, signal: AbortSignal): SharedInformer<KubeObject> {
    const shared = this.#informers.get(keyOf(ref));
    if (shared !== undefined) return shared;
    const informer = this.#create(ref, { metadataOnly: true }, true);
    informer.start(signal).catch((error: unknown) => {
      if (!signal.aborted) this.#dependencies.logger.error({ resource: ref.resource, err: error }, "informer stopped");
    });
    return informer;
  }

  /** Registers an index and returns its lookup. Controllers that use the same name share the index. */
  index<T extends KubeObject>(ref: ResourceRef, name: string, of: IndexFunction<T>): (value: string) => readonly T[] {
    const { lister } = this.get<T>(ref);
    lister.addIndex(name, of);
    return (value) => lister.byIndex(name, value);
  }

  /** The objects of a namespace that match, found through the selector's rarest `matchLabels` entry. */
  select<T extends KubeObject>(
    ref: ResourceRef,
    namespace: string,
    selector: LabelSelector | undefined,
    scope: keyof typeof labelIndexes = "labels",
  ): readonly T[] {
    const { lister } = this.get<T>(ref);
    lister.addIndex(scope, labelIndexes[scope]);
    const rarest = labelKeys(namespace, selector?.matchLabels).reduce((best, key) =>
      lister.count(scope, key) < lister.count(scope, best) ? key : best,
    );
    const matcher = labelSelectorMatcher(selector);
    return lister.byIndex(scope, rarest).filter((object) => matcher.matches(object.metadata?.labels));
  }

  /** The reverse of `select`: returns a lookup of the objects of `ref` whose selector matches a given object. */
  selecting<T extends KubeObject>(
    ref: ResourceRef,
    selectorOf: (object: T) => LabelSelector | undefined,
  ): (target: KubeObject) => readonly T[] {
    const lookup = this.index<T>(ref, "selecting", (object) =>
      labelKeys(object.metadata?.namespace, selectorOf(object)?.matchLabels).slice(-1),
    );
    const matcherOf = selectorCache(selectorOf);
    return (target) =>
      labelIndexes
        .labels(target)
        .flatMap(lookup)
        .filter((object) => matcherOf(object).matches(target.metadata?.labels));
  }

  /** Runs `build`. After `start`, `synced` waits for only those informers that `build` requested. */
  track<T>(build: () => T): { readonly built: T; readonly synced: () => Promise<unknown> } {
    this.#requested = new Set();
    const built = build();
    const keys = [...this.#requested];
    return { built, synced: () => Promise.all(keys.flatMap((key) => this.#syncs.get(key) ?? [])) };
  }

  async start(signal: AbortSignal): Promise<void> {
    setMaxListeners(0, signal);
    for (const [key, informer] of this.#informers) this.#syncs.set(key, informer.start(signal));
    await Promise.all(this.#syncs.values());
  }

  get synced(): boolean {
    return this.#informers.values().every((informer) => informer.hasSynced);
  }

  #request<T extends KubeObject>(key: string, ref: ResourceRef, select: Select, optional = false): SharedInformer<T> {
    const informer = this.#informers.get(key) ?? this.#create(ref, select, optional, this.#standby.get(key));
    this.#informers.set(key, informer);
    this.#requested.add(key);
    return informer as unknown as SharedInformer<T>;
  }

  #create(
    ref: ResourceRef,
    select: Select,
    optional: boolean,
    standby?: StandbyCache<KubeObject>,
  ): SharedInformer<KubeObject> {
    const indexers: Record<string, IndexFunction<KubeObject>> = {
      [controllerIndex]: (object) => indexValue(controllerOf(object)?.uid),
    };
    if (ref.resource === "pods") indexers[nodeIndex] = (pod: Pod) => indexValue(pod.spec?.nodeName);
    const transform = select.metadataOnly === true ? identityAndOwners : withoutManagedFields;
    return createInformer(
      { ...this.#dependencies, ref, indexers, select, transform, optional, standby },
      { platform: this.#platform },
    );
  }
}

/** The result of an index function for an optional field. */
export function indexValue(value: string | undefined): readonly string[] {
  return value === undefined || value === "" ? [] : [value];
}

const labelIndexes = {
  labels: ({ metadata }: KubeObject): string[] => labelKeys(metadata?.namespace, metadata?.labels),
  orphans: (object: KubeObject): string[] => (controllerOf(object) === undefined ? labelIndexes.labels(object) : []),
};

function labelKeys(namespace = "", labels: Readonly<Record<string, string>> = {}): string[] {
  return [namespace, ...Object.entries(labels).map(([key, value]) => `${namespace}/${key}=${value}`)];
}

/** Annotations are dropped too: `kubectl apply` keeps a copy of the whole object in one. */
function identityAndOwners(object: KubeObject): KubeObject {
  const { managedFields: _managedFields, annotations: _annotations, ...metadata } = object.metadata ?? {};
  return { metadata };
}
