// The resources that CustomResourceDefinitions define. Lookups use the definitions' watch cache, so a definition that
// this server has shown as established is served immediately. A cache miss costs one consistent read, because the
// client may have seen the definition on another server.
import { customResources, findResource, type ResourceInfo, resources, storedCustomResource } from "@triarch/api";
import { deepEqual, isObject, type JsonObject, type JsonValue, objectAt, textAt } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import {
  isReadable,
  type EncodedObject,
  followResource,
  type ResourceFollower,
  type ResourceStore,
} from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";

export interface CustomResources {
  /** Returns all custom resources in the cache. */
  all(): Promise<readonly ResourceInfo[]>;
  /** @param resource the plural name, as in a path */
  find(group: string, version: string, resource: string): Promise<ResourceInfo | undefined>;
  /** @param apiVersion as in an object */
  findKind(apiVersion: string, kind: string): Promise<ResourceInfo | undefined>;
  /**
   * Calls `listener` once when the definition of `resource` changes or is deleted. It is never called for built-in
   * resources, or before `follow`.
   * @returns a function that removes the listener
   */
  onChange(resource: ResourceInfo, listener: () => void): () => void;
  /** Watches definitions until the follower or the store is closed. */
  follow(onDeleted: (resource: ResourceInfo) => void): ResourceFollower;
}

const ownGroups: ReadonlySet<string> = new Set(resources.map(({ group }) => group));

export function customResourceLookup(platform: Platform, store: ResourceStore): CustomResources {
  const definitions = assertDefined(
    findResource("apiextensions.k8s.io", "v1", "customresourcedefinitions"),
    "definitions are not served",
  );
  const made = new WeakMap<EncodedObject, readonly ResourceInfo[]>();
  const resourcesOf = (item: EncodedObject): readonly ResourceInfo[] => {
    const known = made.get(item);
    if (known !== undefined) return known;
    const found = isReadable(item) ? customResources(item.object()) : [];
    made.set(item, found);
    return found;
  };
  const list = async (resourceVersion: string): Promise<readonly ResourceInfo[]> =>
    (await store.list(definitions, { resourceVersion })).items.flatMap(resourcesOf);
  /** Cached until a definition changes, because every request needs it. */
  let known: { readonly state: number; readonly resources: readonly ResourceInfo[] } | undefined;
  const all = async (): Promise<readonly ResourceInfo[]> => {
    const state = store.peekedState(definitions);
    if (known?.state !== state) known = { state, resources: await list("0") };
    return known.resources;
  };
  const find = async (isWanted: (info: ResourceInfo) => boolean): Promise<ResourceInfo | undefined> =>
    (await all()).find(isWanted) ?? (await list("")).find(isWanted);
  const listeners = new DefinitionListeners();
  return {
    onChange: (resource, listener) => {
      const { custom } = resource;
      if (custom === undefined) return () => undefined;
      const name = textAt(objectAt(custom.definition, "metadata"), "name");
      const now = store.peek(definitions, { namespace: "", name });
      if (now !== undefined && servesSameObjects(custom.definition, now.object()))
        return listeners.add(custom.definition, listener);
      listener();
      return () => undefined;
    },
    follow: (onDeleted) =>
      followResource(
        store,
        definitions,
        ({ type, object }) => {
          listeners.notify(object.name, type === "DELETED" ? undefined : object);
          // Its objects are gone too, so drop their cache. A late request would load it again.
          const gone = type === "DELETED" ? storedCustomResource(object.object()) : undefined;
          if (gone === undefined) return;
          store.forget(gone);
          onDeleted(gone);
        },
        { platform },
      ),
    all,
    find: async (group, version, resource) =>
      ownGroups.has(group)
        ? undefined
        : find((info) => info.resource === resource && info.group === group && info.version === version),
    findKind: async (apiVersion, kind) =>
      ownGroups.has(apiVersion.split("/")[0] ?? "")
        ? undefined
        : find((info) => info.kind === kind && `${info.group}/${info.version}` === apiVersion),
  };
}

/** Listeners, keyed by the definition that they started with. Bounded by the watches of custom resources. */
class DefinitionListeners {
  readonly #all = new Map<JsonObject, Set<() => void>>();

  add(definition: JsonObject, listener: () => void): () => void {
    const others = this.#all.get(definition) ?? new Set();
    this.#all.set(definition, others.add(listener));
    return () => {
      others.delete(listener);
      if (others.size === 0) this.#all.delete(definition);
    };
  }

  /** @param now undefined if the definition was deleted. It is decoded only if a watch depends on it */
  notify(name: string, now: EncodedObject | undefined): void {
    for (const [definition, listeners] of this.#all) {
      if (textAt(objectAt(definition, "metadata"), "name") !== name) continue;
      if (now !== undefined && servesSameObjects(definition, now.object())) continue;
      this.#all.delete(definition);
      for (const listener of listeners) listener();
    }
  }
}

/** Compares only the parts that affect the served objects, and so ignores the definition's conditions. */
function servesSameObjects(left: JsonObject, right: JsonObject): boolean {
  const partsOf = ({ metadata, spec, status }: JsonObject): readonly (JsonValue | undefined)[] => [
    isObject(metadata) ? metadata["uid"] : undefined,
    spec,
    isObject(status) ? status["acceptedNames"] : undefined,
  ];
  const others = partsOf(right);
  return partsOf(left).every((part, i) => deepEqual(part, others[i]));
}
