// Classifies the errors of API requests.
import { ApiError, TransportError } from "@triarch/client";

/** Whether the API server responded with one of these HTTP codes. */
export function hasCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof ApiError && codes.includes(error.code);
}

/** A `catch` handler that turns these HTTP codes into undefined and rethrows anything else. */
export function ignore(...codes: readonly number[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, ...codes)) throw error;
    return undefined;
  };
}

/** Whether a failed write may have been applied. */
export function isUnknownOutcome(error: unknown): boolean {
  if (error instanceof TransportError) return !error.notSent;
  return !(error instanceof ApiError) || error.code >= 500;
}

/** Whether a create was rejected because its namespace is being deleted. */
export function isNamespaceTerminating(error: unknown): boolean {
  return (
    error instanceof ApiError &&
    (error.status.details?.causes ?? []).some((cause) => cause.reason === "NamespaceTerminating")
  );
}

/** Like `Promise.all`, but waits for every request before it throws, so that none outlives its reconcile. */
export async function settleAll(requests: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(requests);
  await Promise.all(requests);
}
