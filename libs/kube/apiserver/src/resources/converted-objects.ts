// Caches the results of a conversion webhook for one version of a definition. Conversions in flight are shared, because
// all watchers of a resource need the same object at the same time.
import type { JsonObject } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { EncodedObject } from "@triarch/api-storage/internal";

/** The cache limit, measured by the size of the stored objects. The oldest entries are evicted first. */
export const cachedBytesMax = 64 * 1024 * 1024;
/** Maximum stored bytes per call, unless one object is larger, so that the response fits the webhook size limit. */
const partBytesMax = 1024 * 1024;

/** A stored object and its cache key. The object is decoded only when it is sent to the webhook. */
export interface Wanted {
  readonly key: string;
  readonly item: EncodedObject;
}

type Convert = (objects: readonly JsonObject[]) => Promise<readonly JsonObject[]>;

interface CacheEntry {
  readonly object: JsonObject;
  readonly bytes: number;
}

export class ConvertedObjects {
  /** The oldest first. */
  readonly #known = new Map<string, CacheEntry>();
  readonly #arriving = new Map<string, Promise<JsonObject>>();
  #bytes = 0;

  get(key: string): JsonObject | undefined {
    return this.#known.get(key)?.object;
  }

  /** Returns the converted objects in order. Batches are sent sequentially. @throws any error from `convert` */
  convert(wanted: readonly Wanted[], convert: Convert): Promise<readonly JsonObject[]> {
    let before: Promise<unknown> = Promise.resolve();
    for (const part of partsOf(wanted.filter(({ key }) => !this.#arriving.has(key)))) {
      const made = before.then(() => convert(part.map(({ item }) => item.object())));
      before = made;
      part.forEach((entry, i) => this.#arriving.set(entry.key, this.#arrival(entry, made, i)));
    }
    return Promise.all(
      wanted.map(({ key }) => assertDefined(this.#arriving.get(key), "each object is being converted")),
    );
  }

  async #arrival({ key, item }: Wanted, all: Promise<readonly JsonObject[]>, at: number): Promise<JsonObject> {
    try {
      const object = assertDefined((await all)[at], "there is one for each object");
      this.#remember(key, { object, bytes: item.json().length });
      return object;
    } finally {
      this.#arriving.delete(key);
    }
  }

  #remember(key: string, made: CacheEntry): void {
    this.#known.set(key, made);
    this.#bytes += made.bytes;
    for (const [oldest, { bytes }] of this.#known) {
      if (this.#bytes <= cachedBytesMax) return;
      this.#known.delete(oldest);
      this.#bytes -= bytes;
    }
  }
}

function partsOf(wanted: readonly Wanted[]): readonly (readonly Wanted[])[] {
  const parts: Wanted[][] = [];
  let bytes = Infinity;
  for (const entry of wanted) {
    const own = entry.item.json().length;
    bytes += own;
    if (bytes > partBytesMax) {
      parts.push([]);
      bytes = own;
    }
    parts.at(-1)?.push(entry);
  }
  return parts;
}
