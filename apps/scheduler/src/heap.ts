/** A binary heap from which any item can be deleted in O(log n). */
export class Heap<T extends object> {
  readonly #items: T[] = [];
  readonly #positions = new Map<T, number>();
  readonly #compare: (left: T, right: T) => number;

  /** The order of an item must not change while it is in the heap. */
  constructor(compare: (left: T, right: T) => number) {
    this.#compare = compare;
  }

  /** The smallest item. */
  peek(): T | undefined {
    return this.#items[0];
  }

  add(item: T): void {
    this.#siftUp(item, this.#items.length);
  }

  delete(item: T): void {
    let hole = this.#positions.get(item);
    if (hole === undefined) return;
    this.#positions.delete(item);
    const last = this.#items.pop();
    if (last === undefined || last === item) return;
    // Move the hole down to a leaf, then let the last item rise from there.
    for (;;) {
      const left = this.#items[2 * hole + 1];
      const right: T | undefined = this.#items[2 * hole + 2];
      if (left === undefined) return this.#siftUp(last, hole);
      const child: T = right !== undefined && this.#compare(right, left) < 0 ? right : left;
      this.#put(child, hole);
      hole = 2 * hole + (child === right ? 2 : 1);
    }
  }

  #siftUp(item: T, hole: number): void {
    const parentPosition = (hole - 1) >> 1;
    const parent = hole > 0 ? this.#items[parentPosition] : undefined;
    if (parent === undefined || this.#compare(parent, item) <= 0) return this.#put(item, hole);
    this.#put(parent, hole);
    this.#siftUp(item, parentPosition);
  }

  #put(item: T, position: number): void {
    this.#items[position] = item;
    this.#positions.set(item, position);
  }
}
