// Trees of patterns as programs: steps in a row, in an array that a loop reads without a detour. Ways are distances, so that a
// part that is repeated is copied as it is.
import type { CharacterSet } from "./pattern-classes.ts";
import type { PatternNode, Position } from "./pattern-parser.ts";

/** What a step does: it takes a character, goes two ways, goes one way, looks at its place, or ends the match. */
export const ops = { character: 0, split: 1, jump: 2, assert: 3, match: 4 } as const;

/** Numbers of a step: what it does, then two ways, the preferred one first. */
export const stepLength = 3;

export interface PatternProgram {
  /** Of a character the first way is the number of its set, of a look that of its position. */
  readonly steps: Int32Array;
  readonly sets: readonly CharacterSet[];
}

export const positions: readonly Position[] = [
  "textStart",
  "textEnd",
  "lineStart",
  "lineEnd",
  "wordEdge",
  "noWordEdge",
];

/** Cost: O(size of the pattern's program) */
export function programOf(pattern: PatternNode): PatternProgram {
  const writer = new ProgramWriter(pattern.size + 1);
  writer.write(pattern);
  writer.step(ops.match);
  return writer;
}

class ProgramWriter implements PatternProgram {
  readonly steps: Int32Array;
  readonly sets: CharacterSet[] = [];
  #at = 0;

  constructor(size: number) {
    this.steps = new Int32Array(size * stepLength);
  }

  step(op: number, first = 0, second = 0): void {
    const { steps } = this;
    const at = this.#at++ * stepLength;
    steps[at] = op;
    steps[at + 1] = first;
    steps[at + 2] = second;
  }

  write(node: PatternNode): void {
    switch (node.kind) {
      case "character":
        return this.step(ops.character, this.sets.push(node.set) - 1);
      case "assert":
        return this.step(ops.assert, positions.indexOf(node.where));
      case "sequence":
        for (const part of node.parts) this.write(part);
        return;
      case "choice":
        this.step(ops.split, 1, node.first.size + 2);
        this.write(node.first);
        this.step(ops.jump, node.second.size + 1);
        return this.write(node.second);
      case "repeat":
        return this.#repeat(node);
    }
  }

  #repeat({ part, min, max, isGreedy }: Extract<PatternNode, { readonly kind: "repeat" }>): void {
    if (min > 0) {
      const start = this.#at;
      this.write(part);
      this.#repeatSteps(start, min);
    }
    if (max === min) return;
    const start = this.#at;
    const length = part.size + 1;
    this.step(ops.split);
    this.write(part);
    const count = max === Infinity ? 1 : max - min;
    this.#repeatSteps(start, count);
    if (max === Infinity) this.step(ops.jump, -length);
    // Each leads into its part, or behind all of them.
    const [inside, after] = isGreedy ? [1, 2] : [2, 1];
    for (let split = start; split < start + count * length; split += length) {
      this.steps[split * stepLength + inside] = 1;
      this.steps[split * stepLength + after] = this.#at - split;
    }
  }

  /** What was written since `start` comes `count` times in all. */
  #repeatSteps(start: number, count: number): void {
    const end = start + (this.#at - start) * count;
    while (this.#at < end) {
      const length = Math.min(this.#at - start, end - this.#at);
      this.steps.copyWithin(this.#at * stepLength, start * stepLength, (start + length) * stepLength);
      this.#at += length;
    }
  }
}
