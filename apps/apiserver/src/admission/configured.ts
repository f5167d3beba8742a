// Objects that configure admission: every write asks for them, and most clusters have none.
import type { ResourceInfo } from "@triarch/api";
import type { EncodedObject, ResourceStore } from "@triarch/api-storage";

/** All objects of a resource, or those of a namespace, by name. Cost: next to nothing where there are none. */
export function configuredObjects(
  store: ResourceStore,
  resource: ResourceInfo,
): (namespace?: string) => Promise<readonly EncodedObject[]> {
  return async (namespace = "") => {
    if (store.isLoaded(resource) && store.count(resource) === 0) return [];
    const { items } = await store.list(resource, { namespace, resourceVersion: "0" });
    return items;
  };
}
