// Reads the objects that configure admission. Every write needs them, and most clusters have none.
import type { ResourceInfo } from "@triarch/api";
import type { EncodedObject, ResourceStore } from "@triarch/api-storage/internal";

/** Lists a resource's objects, optionally in one namespace, sorted by name. Nearly free if there are none. */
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
