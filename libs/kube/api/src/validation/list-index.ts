// Searches that a validator makes once for every item of a list, which would otherwise take quadratic time.

/** Shorter lists are searched directly. */
const indexedLengthMin = 32;

const indexes = new WeakMap<readonly unknown[], ReadonlyMap<unknown, number>>();

/** `list.indexOf(value)` in constant time after the first call. `list` must not change afterwards. */
export function firstIndexOf<T>(list: readonly T[], value: T): number {
  if (list.length < indexedLengthMin) return list.indexOf(value);
  let index = indexes.get(list);
  if (index === undefined) {
    index = new Map(list.map((item, position) => [item, position] as const).reverse());
    indexes.set(list, index);
  }
  return index.get(value) ?? -1;
}

/** `list.includes(value)`, with the cost and the condition of `firstIndexOf`. */
export function listHas<T>(list: readonly T[], value: T): boolean {
  return firstIndexOf(list, value) >= 0;
}

/** The last position of each value. */
export function lastIndexes<T>(list: readonly T[]): ReadonlyMap<T, number> {
  return new Map(list.map((item, position) => [item, position]));
}
