// Lists and maps may hold one another any number of times: `[a, a]` of `[b, b]` of ... is short to write, and endless to walk
// through. So who walks counts each value, and ends where its caller says. One thread, no waiting in between: one counter.
let left = Infinity;

/** The walk was longer than `countSteps` allowed. */
export class StepsError extends Error {
  override readonly name = "StepsError";
}

/** Values looked at. @throws StepsError */
export function step(count = 1): void {
  left -= count;
  if (left < 0) throw new StepsError("too many values to look at");
}

/** @returns what `walk` gives, and how many values it looked at @throws StepsError past `stepsMax` */
export function countSteps<T>(stepsMax: number, walk: () => T): { readonly value: T; readonly steps: number } {
  const outer = left;
  left = stepsMax;
  try {
    const value = walk();
    return { value, steps: stepsMax - left };
  } finally {
    left = outer;
  }
}

/** Of those that `countSteps` allowed. */
export function stepsLeft(): number {
  return left;
}
