// Objects that configure admission: every write asks for them, and most clusters have none.
import type { ResourceInfo } from "@triarch/api";
import type { EncodedObject, ResourceStore } from "@triarch/api-storage";

/** All objects of a resource, or those of a namespace, by name. Cost: next to nothing where there are none. */
export function configuredObjects(
  store: ResourceStore,
  resource: ResourceInfo,
): (namespace?: string) => Promise<readonly EncodedObject[]> {
  // Before its cache is loaded, a resource has none that are counted.
  let isLoaded = false;
  return async (namespace = "") => {
    if (isLoaded && store.count(resource) === 0) return [];
    const { items } = await store.list(resource, { namespace, resourceVersion: "0" });
    isLoaded = true;
    return items;
  };
}
