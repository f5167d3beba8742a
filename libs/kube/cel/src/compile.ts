// Parses and type-checks an expression.
import { checkCel, type Checked, type CelScope } from "./checker.ts";
import { chargeChecking, chargeCompilation } from "./compile-budget.ts";
import { literalProblems } from "./literal-arguments.ts";
import { parseCel } from "./parser.ts";
import { type CelProblem, problemsText } from "./problems.ts";
import { StepsError } from "./steps.ts";
import type { Expression } from "./syntax.ts";

/** The checker's limit grows with the expression, so that only work that grows faster than its length exceeds it. */
const checkStepsBase = 50_000;
const checkStepsPerCharacter = 100;
const tooComplex =
  "expression is too complex to check: its types grow too large, or it is nested too deeply; split it, or wrap a nested value in dyn()";

export interface CelProgram {
  readonly expression: Expression;
  readonly checked: Checked;
}

/**
 * Returns the program, or an error message of the form `ERROR: <input>:line:column: …` followed by the source line.
 * Cost: O(length)
 */
export function compileCel(text: string, scope: CelScope): CelProgram | string {
  chargeCompilation(text);
  const { expression, problems } = parseCel(text, scope.withBind);
  if (expression === undefined) return problemsText(text, problems);
  const stepsMax = checkStepsBase + checkStepsPerCharacter * text.length;
  try {
    return chargeChecking(stepsMax, () => {
      const checked = checkCel(expression, scope);
      const found: readonly CelProblem[] = checked.problems.length > 0 ? checked.problems : literalProblems(expression);
      return found.length > 0 ? problemsText(text, found) : { expression, checked };
    });
  } catch (error) {
    if (error instanceof StepsError) return problemsText(text, [{ at: 0, text: tooComplex }]);
    throw error;
  }
}
