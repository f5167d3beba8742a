/** Thrown for a bug in the program. It is never caught in order to continue, and is not used for bad input. */
class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/**
 * Asserts an invariant. Assertions stay enabled in production.
 * @param message pass a function on hot paths, where building the string would cost more than the check
 */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new AssertionError(typeof message === "string" ? message : message());
}

/** Unwraps a value that an invariant guarantees to be present. */
export function assertDefined<T>(value: T | undefined | null, message: string): T {
  if (value === undefined || value === null) throw new AssertionError(message);
  return value;
}

/** Makes a switch over a union exhaustive: an unhandled member fails to compile. */
export function assertNever(value: never): never {
  throw new AssertionError(`unexpected variant: ${JSON.stringify(value)}`);
}
