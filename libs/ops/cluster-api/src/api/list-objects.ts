// Consistent lists, read in pages. A kind that is not served is an `ApiError` 404, never an empty list.
import type { KubeClient, KubeObject, ListOptions, ObjectList, ResourceRef } from "@triarch/client";
import { hasStatus } from "./objects.ts";

export type Selection = Pick<ListOptions, "namespace" | "labelSelector" | "fieldSelector">;

const objectsPerPageMax = 128;

export async function listObjects<T extends KubeObject>(
  kube: KubeClient,
  ref: ResourceRef,
  selection: Selection = {},
): Promise<readonly T[]> {
  const objects: T[] = [];
  for await (const object of eachObject<T>(kube, ref, selection)) objects.push(object);
  return objects;
}

/** Tenants and agents choose the size of their objects, so a page that has too many bytes is requested again in parts. */
export async function* eachObject<T extends KubeObject>(
  kube: KubeClient,
  ref: ResourceRef,
  selection: Selection = {},
): AsyncIterable<T> {
  let limit = objectsPerPageMax;
  for (let next = ""; ;) {
    let page: ObjectList<T>;
    try {
      page = await kube.list<T>(ref, { ...selection, limit, continue: next });
    } catch (error) {
      if (!hasStatus(error, 413) || limit === 1) throw error;
      limit = Math.ceil(limit / 8);
      continue;
    }
    yield* page.items;
    next = page.metadata.continue ?? "";
    if (next === "") return;
    limit = Math.min(objectsPerPageMax, 2 * limit);
  }
}
