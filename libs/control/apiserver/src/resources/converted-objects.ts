// Caches the results of a conversion webhook for one version of a definition, as JSON. Conversions in flight are shared,
// because all watchers of a resource need the same object at the same time.
import { assertDefined } from "@triarch/base";

/** The oldest entries are evicted first. */
export const cachedBytesMax = 64 * 1024 * 1024;
/** Maximum stored bytes per call, unless one object is larger, so that the response fits the webhook size limit. */
const partBytesMax = 1024 * 1024;
/** The same for values, because a call's objects are encoded, and its response is decoded, without a pause. */
export const partValuesMax = 25_000;

/** A stored object and its cache key. */
export interface Wanted {
  readonly key: string;
  readonly json: Uint8Array;
  /** Counted up to `partValuesMax`. */
  readonly values: number;
}

type Convert = (stored: readonly Uint8Array[]) => Promise<readonly Uint8Array[]>;

export class ConvertedObjects {
  /** The oldest first. */
  readonly #known = new Map<string, Uint8Array>();
  readonly #arriving = new Map<string, Promise<Uint8Array>>();
  #bytes = 0;

  find(wanted: readonly Wanted[]): {
    readonly converted: Map<string, Uint8Array>;
    readonly missing: readonly Wanted[];
  } {
    const converted = new Map<string, Uint8Array>();
    const missing: Wanted[] = [];
    for (const entry of wanted) {
      const json = this.#known.get(entry.key);
      if (json === undefined) missing.push(entry);
      else converted.set(entry.key, json);
    }
    return { converted, missing };
  }

  /** Adds the conversions of `wanted` to `converted`. Batches are sent sequentially. @throws any error from `convert` */
  async convert(wanted: readonly Wanted[], converted: Map<string, Uint8Array>, convert: Convert): Promise<void> {
    let before: Promise<unknown> = Promise.resolve();
    for (const part of partsOf(wanted.filter(({ key }) => !this.#arriving.has(key)))) {
      const made = before.then(() => convert(part.map(({ json }) => json)));
      before = made;
      part.forEach(({ key }, i) => this.#arriving.set(key, this.#arrival(key, made, i)));
    }
    const arrivals = wanted.map(async ({ key }) => {
      converted.set(key, await assertDefined(this.#arriving.get(key), "each object is being converted"));
    });
    await Promise.all(arrivals);
  }

  async #arrival(key: string, all: Promise<readonly Uint8Array[]>, at: number): Promise<Uint8Array> {
    try {
      const json = assertDefined((await all)[at], "there is one for each object");
      this.#remember(key, json);
      return json;
    } finally {
      this.#arriving.delete(key);
    }
  }

  #remember(key: string, json: Uint8Array): void {
    this.#known.set(key, json);
    this.#bytes += json.length;
    for (const [oldest, { length }] of this.#known) {
      if (this.#bytes <= cachedBytesMax) return;
      this.#known.delete(oldest);
      this.#bytes -= length;
    }
  }
}

function partsOf(wanted: readonly Wanted[]): readonly (readonly Wanted[])[] {
  const parts: Wanted[][] = [];
  let [bytes, values] = [Infinity, 0];
  for (const entry of wanted) {
    [bytes, values] = [bytes + entry.json.length, values + entry.values];
    if (bytes > partBytesMax || values > partValuesMax) {
      parts.push([]);
      [bytes, values] = [entry.json.length, entry.values];
    }
    parts.at(-1)?.push(entry);
  }
  return parts;
}
