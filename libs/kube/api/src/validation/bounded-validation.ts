import { collectErrors, type FieldError, requestEntityTooLarge, StatusError, workLimit } from "@triarch/apimachinery";
import { CompileBudgetError, withCompileBudget } from "@triarch/cel";

/** The limit on the tokens of all CEL expressions in one object. The steps of their type checking count too. */
const celTokensMax = 100_000;
/** About 30 ms. */
const sharedCelTokensMax = 10_000;

/**
 * Validates one object within the limits on field errors and on CEL compilation.
 * @throws StatusError 413 past `celTokensMax`
 */
export function validateBounded(validate: () => readonly FieldError[]): readonly FieldError[] {
  return compileBounded(() => collectErrors(validate));
}

/** @throws StatusError 413 past `celTokensMax` */
export function compileBounded<T>(compile: () => T): T {
  const tokensMax = workLimit(celTokensMax, sharedCelTokensMax);
  try {
    return withCompileBudget(tokensMax, compile);
  } catch (error) {
    if (!(error instanceof CompileBudgetError)) throw error;
    const why = `its CEL expressions have more than ${tokensMax} tokens in all; use fewer or shorter expressions`;
    throw new StatusError(requestEntityTooLarge(why), { cause: error });
  }
}
