// Reads the objects that configure admission. Every write needs them, and most clusters have none.
import { findResource, type ResourceInfo } from "@triarch/api";
import type { EncodedObject, ResourceStore } from "@triarch/api-storage";
import { assertDefined } from "@triarch/base";
import type { ConfiguredObject } from "./static-objects.ts";

/** The resources of admissionregistration.k8s.io. */
export const configuredKinds = [
  "mutatingadmissionpolicies",
  "mutatingadmissionpolicybindings",
  "mutatingwebhookconfigurations",
  "validatingadmissionpolicies",
  "validatingadmissionpolicybindings",
  "validatingwebhookconfigurations",
] as const;

/** Lists the stored objects of one of `configuredKinds`, sorted by name. */
export type Configured = (kinds: string) => Promise<readonly ConfiguredObject[]>;

export function storedConfiguration(store: ResourceStore): Configured {
  const resourceOf = (kinds: string): ResourceInfo =>
    assertDefined(findResource("admissionregistration.k8s.io", "v1", kinds), `${kinds} are not served`);
  const lists = new Map<string, () => Promise<readonly EncodedObject[]>>(
    configuredKinds.map((kinds) => [kinds, configuredObjects(store, resourceOf(kinds))]),
  );
  return (kinds) => assertDefined(lists.get(kinds), "it configures admission")();
}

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
