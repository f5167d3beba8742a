// Looks up a namespace in the cache and falls back to the store, because a namespace that was just created through
// another server may not be cached yet.
import { findResource } from "@triarch/api";
import { type JsonObject, notFound, StatusError } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { type ResourceStore, StorageError } from "@triarch/api-storage";

export interface NamespaceLookup {
  /** Resolves to undefined if the namespace does not exist. */
  get(name: string): Promise<JsonObject | undefined>;
}

export function namespaceLookup(store: ResourceStore): NamespaceLookup {
  const namespaces = assertDefined(findResource("", "v1", "namespaces"), "namespaces are not served");
  const read = async (name: string, resourceVersion: string): Promise<JsonObject | undefined> => {
    try {
      return (await store.get(namespaces, { namespace: "", name }, { resourceVersion })).object();
    } catch (error) {
      if (error instanceof StorageError && error.failure.code === "notFound") return undefined;
      throw error;
    }
  };
  return { get: async (name) => (await read(name, "0")) ?? (await read(name, "")) };
}

/** @throws StatusError 404 */
export function assertFound(namespace: JsonObject | undefined, name: string): JsonObject {
  if (namespace === undefined) throw new StatusError(notFound({ group: "", resource: "namespaces" }, name));
  return namespace;
}
