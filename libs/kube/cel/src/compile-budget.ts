// One expression has a length limit, but an object may hold any number of them. Compiling is synchronous, so one counter
// bounds them all.
import { countSteps, stepsLeft } from "./steps.ts";

/** The fixed cost of an expression, in addition to its tokens. */
const tokensPerExpression = 10;
/** Words and symbols, also inside string literals. */
const tokenPattern = /\w+|\S/g;

let tokensLeft = Infinity;

export class CompileBudgetError extends Error {
  override readonly name = "CompileBudgetError";
}

/** Runs `work` with a compile budget. @throws CompileBudgetError before it compiles more than `tokensMax` tokens */
export function withCompileBudget<T>(tokensMax: number, work: () => T): T {
  const outer = tokensLeft;
  tokensLeft = tokensMax;
  try {
    return work();
  } finally {
    tokensLeft = outer;
  }
}

export function chargeCompilation(text: string): void {
  if (tokensLeft === Infinity) return;
  tokensLeft -= tokensPerExpression;
  tokenPattern.lastIndex = 0;
  while (tokensLeft >= 0 && tokenPattern.test(text)) tokensLeft -= 1;
  if (tokensLeft < 0) throw new CompileBudgetError("too many tokens to compile");
}

/** This many steps of the type checker count as a token. */
const stepsPerToken = 100;

/**
 * Runs `check` within `stepsMax`, and charges the steps that it took, also if it fails.
 * @throws StepsError past `stepsMax`; CompileBudgetError if the budget ends first
 */
export function chargeChecking<T>(stepsMax: number, check: () => T): T {
  const allowed = Math.min(stepsMax, (tokensLeft + 1) * stepsPerToken);
  return countSteps(allowed, () => {
    try {
      return check();
    } finally {
      chargeTokens((allowed - stepsLeft()) / stepsPerToken);
    }
  }).value;
}

function chargeTokens(count: number): void {
  tokensLeft -= count;
  if (tokensLeft < 0) throw new CompileBudgetError("too many steps to compile");
}
