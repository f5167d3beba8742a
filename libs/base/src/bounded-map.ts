/** A map that evicts its first key when it has more than `sizeMax`. Reading never changes the order. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #sizeMax: number;

  constructor(sizeMax: number) {
    super();
    this.#sizeMax = sizeMax;
  }

  /** An existing key keeps its position, so eviction is first in, first out. */
  override set(key: Key, value: Value): this {
    super.set(key, value);
    if (this.size > this.#sizeMax) this.delete(this.keys().next().value as Key);
    return this;
  }

  /** An existing key moves to the end, so the least recently set one is evicted. */
  setNewest(key: Key, value: Value): void {
    this.delete(key);
    this.set(key, value);
  }
}
