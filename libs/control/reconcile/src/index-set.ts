// Sets of completion indexes in the form of a Job's status: "1,3-5,7".

type Range = readonly [first: number, last: number];

/** Immutable. Held as sorted, disjoint ranges, so the cost does not grow with `completions`. */
export class IndexSet {
  readonly #ranges: Range[] = [];

  private constructor(ranges: readonly Range[]) {
    for (const [first, last] of ranges.toSorted(([left], [right]) => left - right)) {
      const previous = this.#ranges.at(-1);
      if (previous === undefined || first > previous[1] + 1) this.#ranges.push([first, last]);
      else this.#ranges[this.#ranges.length - 1] = [previous[0], Math.max(previous[1], last)];
    }
  }

  /** Skips malformed parts, and indexes from `limit` on. */
  static parse(text: string | undefined, limit: number): IndexSet {
    const ranges = (text ?? "").split(",").map((part): Range => {
      const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(part) ?? [];
      return [Number(first), Math.min(Number(last), limit - 1)];
    });
    return new IndexSet(ranges.filter(([first, last]) => first <= last));
  }

  get size(): number {
    return this.#ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);
  }

  has(index: number): boolean {
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const [first, last] = this.#ranges[middle] as Range;
      if (index < first) high = middle;
      else if (index > last) low = middle + 1;
      else return true;
    }
    return false;
  }

  with(indexes: readonly number[]): IndexSet {
    return new IndexSet([...this.#ranges, ...indexes.map((index): Range => [index, index])]);
  }

  union(other: IndexSet): IndexSet {
    return new IndexSet([...this.#ranges, ...other.#ranges]);
  }

  /** The indexes below `limit` that are not in the set, in ascending order. */
  *missing(limit: number): Generator<number> {
    let next = 0;
    for (const [first, last] of [...this.#ranges, [limit, limit] as const]) {
      while (next < Math.min(first, limit)) yield next++;
      next = last + 1;
    }
  }

  toString(): string {
    return this.#ranges
      .map(([first, last]) => (first === last ? first : `${first}${last === first + 1 ? "," : "-"}${last}`))
      .join(",");
  }
}
