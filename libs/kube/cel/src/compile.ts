// From the text of an expression to its type, or to what clients are told of it.
import { checkCel, type Checked, type CelScope } from "./checker.ts";
import { chargeCompilation } from "./compile-budget.ts";
import { literalProblems } from "./literal-arguments.ts";
import { parseCel } from "./parser.ts";
import { type CelProblem, problemsText } from "./problems.ts";
import type { Expression } from "./syntax.ts";

export interface CelProgram {
  readonly expression: Expression;
  readonly checked: Checked;
}

/** A text says what is wrong, as `ERROR: <input>:line:column: …` with the line below. Cost: see `checkCel`. */
export function compileCel(text: string, scope: CelScope): CelProgram | string {
  chargeCompilation(text);
  const { expression, problems } = parseCel(text, scope.withBind);
  if (expression === undefined) return problemsText(text, problems);
  const checked = checkCel(expression, scope);
  const found: readonly CelProblem[] = checked.problems.length > 0 ? checked.problems : literalProblems(expression);
  return found.length > 0 ? problemsText(text, found) : { expression, checked };
}
