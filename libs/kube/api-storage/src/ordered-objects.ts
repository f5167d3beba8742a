// The current objects of one resource, sorted by namespace and then by name. A lookup takes two binary searches, and a
// full list copies references. The order matches the store's keys, so pages from the cache and the store are
// compatible.
import { ChunkedMap, firstIndex } from "./chunked-map.ts";
import type { ObjectKey } from "./types.ts";
import type { StoredObject } from "./stored-object.ts";

interface Bucket {
  readonly namespace: string;
  readonly objects: ChunkedMap<StoredObject>;
}

export class OrderedObjects {
  readonly #buckets: Bucket[] = [];
  readonly #byNamespace = new Map<string, Bucket>();
  #count = 0;
  #sizeBytes = 0;
  /** The last list, until the next change. Without it, each page of a paginated list would copy the whole resource. */
  #listed: { readonly namespace: string; readonly objects: readonly StoredObject[] } | undefined;

  get count(): number {
    return this.#count;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get({ namespace, name }: ObjectKey): StoredObject | undefined {
    return this.#byNamespace.get(namespace)?.objects.get(name);
  }

  /** @returns the previous object */
  set(object: StoredObject): StoredObject | undefined {
    const { objects } = this.#byNamespace.get(object.namespace) ?? this.#addBucket(object.namespace);
    const previous = objects.set(object.name, object);
    this.#listed = undefined;
    if (previous === undefined) this.#count += 1;
    this.#sizeBytes += object.rowBytes - (previous?.rowBytes ?? 0);
    object.isCurrent = true;
    return previous;
  }

  /** @returns the removed object */
  remove({ namespace, name }: ObjectKey): StoredObject | undefined {
    const bucket = this.#byNamespace.get(namespace);
    const removed = bucket?.objects.delete(name);
    if (bucket === undefined || removed === undefined) return undefined;
    this.#listed = undefined;
    this.#count -= 1;
    this.#sizeBytes -= removed.rowBytes;
    if (bucket.objects.size === 0) this.#removeBucket(bucket);
    return removed;
  }

  /** Call it when the objects are no longer a watch cache's state. */
  retire(): void {
    for (const object of this.#copy("")) object.retire();
  }

  /** Returns a copy in key order, which callers share. An empty `namespace` selects all namespaces. */
  list(namespace: string): readonly StoredObject[] {
    if (this.#listed?.namespace !== namespace) this.#listed = { namespace, objects: this.#copy(namespace) };
    return this.#listed.objects;
  }

  #copy(namespace: string): StoredObject[] {
    if (namespace !== "") return this.#byNamespace.get(namespace)?.objects.values() ?? [];
    return this.#buckets.flatMap(({ objects }) => objects.values());
  }

  #removeBucket(bucket: Bucket): void {
    this.#buckets.splice(this.#buckets.indexOf(bucket), 1);
    this.#byNamespace.delete(bucket.namespace);
  }

  #addBucket(namespace: string): Bucket {
    const bucket: Bucket = { namespace, objects: new ChunkedMap() };
    this.#buckets.splice(this.#bucketPosition(namespace), 0, bucket);
    this.#byNamespace.set(namespace, bucket);
    return bucket;
  }

  #bucketPosition(namespace: string): number {
    const wanted = `${namespace}/`;
    return firstIndex(this.#buckets.length, (at) => `${this.#buckets[at]?.namespace ?? ""}/` >= wanted);
  }
}
