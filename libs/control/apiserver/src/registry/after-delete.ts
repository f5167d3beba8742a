// Cleans up after an object has been deleted.
import { findResource, type ResourceInfo } from "@triarch/api";
import { type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { StorageError } from "@triarch/api-storage";
import type { Registry } from "./registry.ts";
import { storedResource } from "../resources/stored-version.ts";
import { hooksFor } from "./kind-hooks.ts";

/** Releases a Service's addresses and ports and deletes its Endpoints, so that a new one of that name starts clean. */
export async function afterDelete(registry: Registry, resource: ResourceInfo, object: JsonObject): Promise<void> {
  if (resource.group !== "" || resource.resource !== "services") return;
  const endpoints = assertDefined(findResource("", "v1", "endpoints"), "endpoints are not served");
  const meta = objectAt(object, "metadata");
  const key = { namespace: textAt(meta, "namespace"), name: textAt(meta, "name") };
  try {
    await registry.store.delete(storedResource(endpoints), key);
  } catch (error) {
    // The Service is already deleted, so a storage error here must not fail the request.
    if (!(error instanceof StorageError)) throw error;
  }
  await hooksFor(resource).afterDelete?.(registry, resource, object);
}
