import { collectErrors, type FieldError, requestEntityTooLarge, StatusError, workLimit } from "@triarch/apimachinery";
import { CompileBudgetError, withCompileBudget } from "@triarch/cel";

/** The limit on the tokens of all CEL expressions in one object. */
const celTokensMax = 100_000;

/**
 * Validates one object within the limits on field errors and on CEL compilation.
 * @throws StatusError 413 past `celTokensMax`
 */
export function validateBounded(validate: () => readonly FieldError[]): readonly FieldError[] {
  try {
    return withCompileBudget(workLimit(celTokensMax), () => collectErrors(validate));
  } catch (error) {
    if (!(error instanceof CompileBudgetError)) throw error;
    const why = `its CEL expressions have more than ${workLimit(celTokensMax)} tokens in all; use fewer or shorter expressions`;
    throw new StatusError(requestEntityTooLarge(why), { cause: error });
  }
}
