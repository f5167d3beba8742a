/** A binary min-heap. Cost: O(log n) per change. */
export class Heap<T extends object> {
  readonly #compare: (left: T, right: T) => number;
  #items: T[] = [];
  /** Built by the first `delete`, so that a heap that only pops does not pay for it. */
  #positions: Map<T, number> | undefined;

  /** The order of an item must not change while it is in the heap. */
  constructor(compare: (left: T, right: T) => number) {
    this.#compare = compare;
  }

  /** In no particular order. */
  get items(): readonly T[] {
    return this.#items;
  }

  /** The smallest item. */
  peek(): T | undefined {
    return this.#items[0];
  }

  push(item: T): void {
    this.#siftUp(item, this.#items.length);
  }

  /** Removes the smallest item. */
  pop(): T | undefined {
    const smallest = this.#items[0];
    if (smallest !== undefined) this.#remove(smallest, 0);
    return smallest;
  }

  delete(item: T): void {
    this.#positions ??= new Map(this.#items.map((held, position) => [held, position]));
    const position = this.#positions.get(item);
    if (position !== undefined) this.#remove(item, position);
  }

  clear(): void {
    this.#items = [];
    this.#positions = undefined;
  }

  /** The last item fills the hole, and sinks or rises from there. */
  #remove(item: T, position: number): void {
    const items = this.#items;
    this.#positions?.delete(item);
    const last = items.pop() as T;
    if (position === items.length) return;
    let hole = position;
    for (let child = 2 * hole + 1; child < items.length; child = 2 * hole + 1) {
      if (child + 1 < items.length && this.#compare(items[child + 1] as T, items[child] as T) < 0) child++;
      if (this.#compare(last, items[child] as T) <= 0) break;
      this.#put(items[child] as T, hole);
      hole = child;
    }
    this.#siftUp(last, hole);
  }

  #siftUp(item: T, position: number): void {
    let hole = position;
    for (; hole > 0; hole = (hole - 1) >> 1) {
      const parent = this.#items[(hole - 1) >> 1] as T;
      if (this.#compare(parent, item) <= 0) break;
      this.#put(parent, hole);
    }
    this.#put(item, hole);
  }

  #put(item: T, position: number): void {
    this.#items[position] = item;
    this.#positions?.set(item, position);
  }
}
