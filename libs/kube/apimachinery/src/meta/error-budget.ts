// Stops a validation that keeps finding errors. Validators are synchronous and create every error through field-error.ts,
// so one counter bounds them all, including those whose errors multiply (each item times each required field).
import type { FieldError } from "./field-error.ts";

/** Far more than a response shows, because validators also create errors that they discard. */
export const fieldErrorsMax = 10_000;

/** The errors created by the running `collectErrors`; undefined where nothing is counted. */
let created: FieldError[] | undefined;

class ErrorBudgetExceeded extends Error {
  override readonly name = "ErrorBudgetExceeded";
}

/** @returns the errors of `validate`, or the first `fieldErrorsMax` that it created if it was stopped */
export function collectErrors(validate: () => readonly FieldError[]): readonly FieldError[] {
  const errors: FieldError[] = [];
  try {
    return countingInto(errors, validate);
  } catch (error) {
    if (error instanceof ErrorBudgetExceeded) return errors;
    throw error;
  }
}

/** For errors that do not make the object invalid, such as those of an `anyOf` branch. The caller bounds the work. */
export function withoutErrorBudget<T>(work: () => T): T {
  return countingInto(undefined, work);
}

/** Counts a new error against the running `collectErrors`, which this may end. */
export function countedError(error: FieldError): FieldError {
  if (created === undefined) return error;
  if (created.length === fieldErrorsMax) throw new ErrorBudgetExceeded();
  created.push(error);
  return error;
}

function countingInto<T>(errors: FieldError[] | undefined, work: () => T): T {
  const outer = created;
  created = errors;
  try {
    return work();
  } finally {
    created = outer;
  }
}
