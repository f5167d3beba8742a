// Looks up the objects that tokens are bound to. It reads the cache and falls back to the store, because a service
// account that was just created through another server may not be cached yet.
import { findResource, type ResourceInfo } from "@triarch/api";
import { type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import type { BoundObjectKind, BoundObjects } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import { type ResourceStore, StorageError } from "@triarch/api-storage";

const plurals: Readonly<Record<BoundObjectKind, string>> = {
  ServiceAccount: "serviceaccounts",
  Pod: "pods",
  Secret: "secrets",
  Node: "nodes",
};

export function boundResource(kind: BoundObjectKind): ResourceInfo {
  return assertDefined(findResource("", "v1", plurals[kind]), `${plurals[kind]} are not served`);
}

export function boundObjects(store: ResourceStore): BoundObjects {
  return {
    find: async (kind, namespace, name) => {
      const object = (await readFresh(store, boundResource(kind), namespace, name)) ?? {};
      const meta = objectAt(object, "metadata");
      if (meta === undefined) return undefined;
      const deleted = textAt(meta, "deletionTimestamp");
      return {
        uid: textAt(meta, "uid"),
        deletedAtMs: deleted === "" ? undefined : Date.parse(deleted),
        token: Buffer.from(textAt(objectAt(object, "data"), "token"), "base64").toString(),
      };
    },
  };
}

/** Reads from the cache, then from the store. Resolves to undefined if the object does not exist. */
export async function readFresh(
  store: ResourceStore,
  resource: ResourceInfo,
  namespace: string,
  name: string,
): Promise<JsonObject | undefined> {
  for (const resourceVersion of ["0", ""]) {
    try {
      return (await store.get(resource, { namespace, name }, { resourceVersion })).object();
    } catch (error) {
      if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
    }
  }
  return undefined;
}
