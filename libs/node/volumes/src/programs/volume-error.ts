export type VolumeFailureCode =
  /** A program could not be started, or failed. */
  | "program"
  /** The servers did not let the caller use a repository. */
  | "rejected"
  /** The servers or the destination failed, or nothing has happened for too long. */
  | "unavailable"
  /** There is no such point, copy or path. Another attempt would find none either. */
  | "notFound"
  /** The request cannot be served as it is. */
  | "invalid"
  /** The volume could not be captured at one moment. */
  | "noPoint";

/** The message has the cause, and the remedy if there is one. */
export class VolumeError extends Error {
  override readonly name = "VolumeError";
  readonly failure: { readonly code: VolumeFailureCode };

  constructor(code: VolumeFailureCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.failure = { code };
  }
}

export function hasVolumeFailure(error: unknown, ...codes: readonly VolumeFailureCode[]): error is VolumeError {
  return error instanceof VolumeError && codes.includes(error.failure.code);
}
