// Evaluates a checked expression. Steps are charged as `cost.ts` estimates, but with the actual sizes. Evaluation fails
// when it exceeds the cost limit, so no client expression runs for long. Errors are values, because `&&`, `||`, `all`
// and `exists` may ignore them.
import type { CelProgram } from "./compile.ts";
import { codeOf, stepsPerUnit } from "./code.ts";
import { type Code, OutOfBudget, type Variables } from "./run.ts";
import { countSteps, StepsError } from "./steps.ts";
import { type CelValue, failed } from "./values.ts";

export type { Variables } from "./run.ts";

export interface CelRun {
  /** The result, or an error value if evaluation failed. */
  readonly value: CelValue;
  /** In CEL cost units, and at least what its steps amount to. It is above the limit if the limit ended the evaluation. */
  readonly cost: number;
  /** A measure of the time that it took. It is above `stepsMax` if that ended the evaluation. */
  readonly steps: number;
}

const outOfBudget = failed("operation cancelled: actual cost limit exceeded", "costLimit");

/** Each program is compiled to closures when it first runs. */
const codes = new WeakMap<CelProgram, Code>();

/**
 * Evaluates a program. The work is bounded by `costMax` for any expression and variables.
 *
 * @param stepsMax ends it earlier, for a caller that can repeat it where it delays nobody
 */
export function evaluateCel(program: CelProgram, variables: Variables, costMax: number, stepsMax = Infinity): CelRun {
  const code = codes.get(program) ?? codeOf(program);
  codes.set(program, code);
  const run = { variables, costMax, cost: 0 };
  const allowed = Math.min(stepsMax, costMax * stepsPerUnit);
  const { value, steps } = countSteps(allowed, () => {
    try {
      return code(run, undefined);
    } catch (error) {
      if (error instanceof OutOfBudget || error instanceof StepsError) return outOfBudget;
      throw error;
    }
  });
  if (steps > allowed) return { value: outOfBudget, cost: costMax + 1, steps: allowed + 1 };
  return { value, cost: Math.max(run.cost, Math.floor(steps / stepsPerUnit)), steps };
}
