// One evaluation of an expression: what it knows, and what it may cost.
import type { CelValue } from "./values.ts";

/** The value of a variable, asked each time that it is named; `undefined` where there is none. */
export type Variables = (name: string) => CelValue | undefined;

export interface Run {
  readonly variables: Variables;
  readonly costMax: number;
  cost: number;
}

/** A name of a loop with its value now, and those around it. */
export interface Frame {
  value: CelValue;
  readonly outer: Frame | undefined;
}

export type Code = (run: Run, frame: Frame | undefined) => CelValue;

/** Ends a run from any depth. */
export class OutOfBudget extends Error {
  override readonly name = "OutOfBudget";
}

export function pay(run: Run, cost: number): void {
  run.cost += cost;
  if (run.cost > run.costMax) throw new OutOfBudget();
}
