// Grows inputs towards the most CPU per byte and the longest hold of the API thread. With the same seed and the same
// measurements, it tries the same inputs.
import { type Rng, seededRng } from "@triarch/base";
import { generate, mutate, render, type Tree } from "./grammar.ts";
import type { SearchTarget } from "./target.ts";

export interface Sample {
  /** The most CPU time that the API thread used between two turns of its event loop. */
  readonly holdMs: number;
  /** Of the API thread. */
  readonly cpuMs: number;
  /** The last response's, or 0 if the server hung or exited. */
  readonly statusCode: number;
  /** As in Kubernetes, an apply of unknown fields gets 500 too, but with no reason. */
  readonly isInternalError?: boolean;
}

export interface Finding extends Sample {
  readonly tree: Tree;
  readonly text: string;
}

export type Measure = (text: string) => Promise<Sample>;

/** The goal for the API thread. */
export const holdMsMax = 100;
/** Any request costs about as much as this many bytes, which keeps the shortest inputs from leading. */
const overheadBytes = 500;
const elitesMax = 12;
/** One in this many inputs is new, and no mutation. */
const freshEvery = 3;

export function cpuPerByte({ cpuMs, text }: Finding): number {
  return cpuMs / (text.length + overheadBytes);
}

/** The best inputs by one score. Inputs of the same shape compete for one place, so that one family cannot fill all. */
class Elites {
  best: readonly Finding[] = [];
  readonly #score: (finding: Finding) => number;

  constructor(score: (finding: Finding) => number) {
    this.#score = score;
  }

  admits(finding: Finding): boolean {
    const shape = shapeOf(finding.tree);
    const rival = this.best.find(({ tree }) => shapeOf(tree) === shape) ?? this.best[elitesMax - 1];
    return rival === undefined || this.#score(finding) > this.#score(rival);
  }

  offer(finding: Finding): void {
    if (!this.admits(finding)) return;
    const shape = shapeOf(finding.tree);
    this.best = [finding, ...this.best.filter(({ tree }) => shapeOf(tree) !== shape)]
      .sort((left, right) => this.#score(right) - this.#score(left))
      .slice(0, elitesMax);
  }
}

/** The productions that repeat, with the two levels below each. */
function shapeOf({ production, count, children }: Tree, levelsLeft = 0): string {
  const levels = count > 2 ? 3 : levelsLeft;
  return (levels > 0 ? production : "") + children.map((child) => shapeOf(child, levels - 1)).join("");
}

export class Search {
  readonly byHold = new Elites(({ holdMs }) => holdMs);
  readonly byCpuPerByte = new Elites(cpuPerByte);
  /** The first input of each shape that exceeded `holdMsMax`. It grows no further, so that other faults are found too. */
  readonly faults = new Map<string, Finding>();
  inputs = 0;
  /** The inputs whose requests all succeeded. */
  accepted = 0;
  readonly #target: SearchTarget;
  readonly #measure: Measure;
  readonly #rng: Rng;

  constructor(target: SearchTarget, measure: Measure, seed: number) {
    this.#target = target;
    this.#measure = measure;
    this.#rng = seededRng(seed);
  }

  /** Tries one input. */
  async step(): Promise<void> {
    const { tree, text } = this.#next();
    const first = { tree, text, ...(await this.#measure(text)) };
    this.inputs += 1;
    if (first.statusCode >= 200 && first.statusCode < 300) this.accepted += 1;
    const lists = [this.byHold, this.byCpuPerByte];
    if (first.holdMs <= holdMsMax && !lists.some((list) => list.admits(first))) return;
    // A garbage collection or cold code can make any input look costly, once.
    const { holdMs, cpuMs } = first.statusCode === 0 ? first : await this.#measure(text);
    const confirmed = { ...first, holdMs: Math.min(first.holdMs, holdMs), cpuMs: Math.min(first.cpuMs, cpuMs) };
    if (confirmed.holdMs > holdMsMax) this.faults.set(shapeOf(tree), confirmed);
    else for (const list of lists) list.offer(confirmed);
  }

  #next(): Pick<Finding, "tree" | "text"> {
    const { grammar, lengthMax } = this.#target;
    const rng = this.#rng;
    const parents = [...this.byHold.best, ...this.byCpuPerByte.best];
    for (;;) {
      const [parent, other] = [0, 1].map(() => parents[rng.int(Math.max(1, parents.length))]?.tree);
      const tree =
        parent === undefined || other === undefined || rng.int(freshEvery) === 0
          ? generate(grammar, "input", rng)
          : mutate(grammar, parent, other, rng);
      const text = this.faults.has(shapeOf(tree)) ? undefined : render(tree, lengthMax);
      if (text !== undefined) return { tree, text };
    }
  }
}
