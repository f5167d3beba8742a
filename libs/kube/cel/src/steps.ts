// Lists and maps can share children: nesting `[a, a]` is short to write but takes exponential time to traverse. Every
// traversal therefore counts the values that it visits, and stops at the caller's limit. Traversals are synchronous, so
// one counter is enough.
let left = Infinity;

/** How many characters a native search, copy or comparison handles in the time of a step, which is about 50 ns. */
export const charactersPerStep = 32;

/** The traversal exceeded the limit of `countSteps`. */
export class StepsError extends Error {
  override readonly name = "StepsError";
}

/** Counts visited values. @throws StepsError */
export function step(count = 1): void {
  left -= count;
  if (left < 0) throw new StepsError("too many values to look at");
}

/** Returns the result of `walk` and the number of values that it visited. @throws StepsError beyond `stepsMax` */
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

/** Returns how many steps remain in the current `countSteps` call. */
export function stepsLeft(): number {
  return left;
}
