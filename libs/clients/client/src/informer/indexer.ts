import type { KubeObject } from "../types.ts";
import { namespaceIndex, type Lister } from "./types.ts";

/** Returns the values under which an object is listed in one index. */
export type IndexFunction<T> = (object: T) => readonly string[];

/** `namespace/name`, or `name` for cluster-scoped objects. */
export function objectKey(object: KubeObject): string {
  const { namespace, name } = object.metadata ?? {};
  return namespace === undefined || namespace === "" ? (name ?? "") : `${namespace}/${name ?? ""}`;
}

export function splitKey(key: string): { readonly namespace?: string; readonly name: string } {
  const slash = key.indexOf("/");
  return slash === -1 ? { name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}

/** Objects by key, with secondary indexes that are updated on each change. */
export class Indexer<T extends KubeObject> implements Lister<T> {
  readonly #objects = new Map<string, T>();
  readonly #indexes = new Map<string, { readonly of: IndexFunction<T>; readonly keys: KeysByValue }>();

  constructor(indexers: Readonly<Record<string, IndexFunction<T>>> = {}) {
    const all = { [namespaceIndex]: (object: T) => [object.metadata?.namespace ?? ""], ...indexers };
    for (const [name, of] of Object.entries(all)) this.addIndex(name, of);
  }

  /** Adds an index and fills it from the cached objects. Does nothing if the name is already registered. */
  addIndex(name: string, of: IndexFunction<T>): void {
    if (this.#indexes.has(name)) return;
    const keys: KeysByValue = new Map();
    for (const [key, object] of this.#objects) link(keys, of(object), key);
    this.#indexes.set(name, { of, keys });
  }

  /** The length of `byIndex(index, value)`, in constant time. */
  count(index: string, value: string): number {
    return this.#indexes.get(index)?.keys.get(value)?.size ?? 0;
  }

  get(key: string): T | undefined {
    return this.#objects.get(key);
  }

  list(): readonly T[] {
    return [...this.#objects.values()];
  }

  byIndex(index: string, value: string): readonly T[] {
    const found = this.#indexes.get(index);
    if (found === undefined) throw new RangeError(`there is no index named "${index}"`);
    return [...(found.keys.get(value) ?? [])].map((key) => this.#objects.get(key) as T);
  }

  keys(): IterableIterator<string> {
    return this.#objects.keys();
  }

  /** @returns the previous object */
  set(key: string, object: T): T | undefined {
    const previous = this.#objects.get(key);
    this.#objects.set(key, object);
    for (const { of, keys } of this.#indexes.values()) {
      const before = previous === undefined ? [] : of(previous);
      const after = of(object);
      if (before.length === after.length && before.every((value, i) => value === after[i])) continue;
      unlink(keys, before, key);
      link(keys, after, key);
    }
    return previous;
  }

  delete(key: string): T | undefined {
    const previous = this.#objects.get(key);
    if (previous === undefined) return undefined;
    for (const { of, keys } of this.#indexes.values()) unlink(keys, of(previous), key);
    this.#objects.delete(key);
    return previous;
  }
}

type KeysByValue = Map<string, Set<string>>;

function link(keys: KeysByValue, values: readonly string[], key: string): void {
  for (const value of values) keys.set(value, (keys.get(value) ?? new Set<string>()).add(key));
}

function unlink(keys: KeysByValue, values: readonly string[], key: string): void {
  for (const value of values) {
    const members = keys.get(value);
    members?.delete(key);
    if (members?.size === 0) keys.delete(value);
  }
}
