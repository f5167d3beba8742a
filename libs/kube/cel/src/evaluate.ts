// Runs a checked expression. Steps cost what `cost.ts` foresees, with real sizes; past its limit it ends with an error, so
// nothing that a client writes runs for long. Errors are values, as `&&`, `||`, `all` and `exists` may do without them.
import type { CelProgram } from "./compile.ts";
import { codeOf, stepsPerUnit } from "./code.ts";
import { type Code, OutOfBudget, type Variables } from "./run.ts";
import { countSteps, StepsError } from "./steps.ts";
import { type CelValue, failed } from "./values.ts";

export type { Variables } from "./run.ts";

export interface CelRun {
  /** An error where the expression came to none. */
  readonly value: CelValue;
  /** In CEL's units; a little above the limit where it was what ended the run. */
  readonly cost: number;
}

const outOfBudget = "operation cancelled: actual cost limit exceeded";

/** Made when a program first runs. */
const codes = new WeakMap<CelProgram, Code>();

/** Cost: bounded by `costMax`, whatever the expression and its variables are. */
export function evaluateCel(program: CelProgram, variables: Variables, costMax: number): CelRun {
  const code = codes.get(program) ?? codeOf(program);
  codes.set(program, code);
  const run = { variables, costMax, cost: 0 };
  try {
    return { value: countSteps(costMax * stepsPerUnit, () => code(run, undefined)).value, cost: run.cost };
  } catch (error) {
    if (error instanceof OutOfBudget) return { value: failed(outOfBudget), cost: run.cost };
    if (error instanceof StepsError) return { value: failed(outOfBudget), cost: costMax + 1 };
    throw error;
  }
}
