// All selected objects of one resource at one revision, and the two ways to obtain them.
import { caughtUpAnnotation } from "@triarch/apimachinery";
import type { KubeClient, KubeObject, ListOptions, ObjectList, ResourceRef } from "../types.ts";
import { objectKey } from "./indexer.ts";

/** Objects per page of the list. */
const pageSize = 500;
/** A server that cannot catch up holds the watch open for this long. It is also the limit for one that can. */
export const catchUpSeconds = 3;

/** What an informer caches. */
export interface CacheSource<T extends KubeObject> {
  readonly ref: ResourceRef;
  readonly select?: Pick<ListOptions, "namespace" | "labelSelector" | "fieldSelector" | "metadataOnly">;
  /** Applied before an object is cached, for example to drop unused fields. */
  readonly transform?: (object: T) => T;
}

export interface Listing<T> {
  /** By `objectKey`, and transformed. */
  readonly objects: Map<string, T>;
  resourceVersion: string;
}

export async function listAll<T extends KubeObject>(
  client: KubeClient,
  { ref, select, transform }: CacheSource<T>,
  signal: AbortSignal,
): Promise<Listing<T>> {
  const objects = new Map<string, T>();
  let page: ObjectList<T>;
  let next: string | undefined;
  do {
    page = await client.list<T>(ref, {
      ...select,
      limit: pageSize,
      signal,
      ...(next === undefined ? {} : { continue: next }),
    });
    // kube-apiserver encodes an empty metadata-only list with `items: null`.
    for (const object of (page.items as readonly T[] | null) ?? [])
      objects.set(objectKey(object), transform?.(object) ?? object);
    next = page.metadata.continue === "" ? undefined : page.metadata.continue;
  } while (next !== undefined);
  return { objects, resourceVersion: page.metadata.resourceVersion };
}

/**
 * Applies the changes since the listing's revision to it. Whatever happens, it stays the state at its revision.
 *
 * @returns the number of changes if it now has every write that was acknowledged before the call, otherwise undefined
 */
export async function catchUp<T extends KubeObject>(
  client: KubeClient,
  { ref, select, transform }: CacheSource<T>,
  listing: Listing<T>,
  signal: AbortSignal,
): Promise<number | undefined> {
  const { objects, resourceVersion } = listing;
  const options = { ...select, resourceVersion, catchUp: true, timeoutSeconds: catchUpSeconds, signal };
  let changes = 0;
  let isCurrent = false;
  // The response is read to its end, so that its connection can be used again.
  for await (const event of client.watch<T>(ref, options)) {
    if (event.type === "ERROR") return undefined;
    if (event.type === "BOOKMARK") isCurrent ||= event.object.metadata?.annotations?.[caughtUpAnnotation] === "true";
    else if (event.type === "DELETED") objects.delete(objectKey(event.object));
    else objects.set(objectKey(event.object), transform?.(event.object) ?? event.object);
    if (event.type !== "BOOKMARK") changes += 1;
    listing.resourceVersion = event.object.metadata?.resourceVersion ?? listing.resourceVersion;
  }
  return isCurrent ? changes : undefined;
}
