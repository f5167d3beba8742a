// Maps errors to Status responses.
import type { ResourceInfo } from "@triarch/api";
import {
  alreadyExists,
  badRequest,
  conflict,
  expired,
  failure as failureStatus,
  type FailureStatus,
  internalError,
  type KindName,
  notFound,
  preconditionConflict,
  requestEntityTooLarge,
  SelectorError,
  serviceUnavailable,
  StatusError,
  timeout,
  tooLargeResourceVersion,
  tooManyRequests,
} from "@triarch/apimachinery";
import { type EncodedObject, StorageError } from "@triarch/api-storage";

const unreadableCausesMax = 100;

/** The object that a failure refers to. */
export interface Subject {
  readonly resource: Pick<ResourceInfo, "group" | "resource" | "kind">;
  readonly name: string;
}

export function statusOfStorageError(error: StorageError, { resource, name }: Subject): FailureStatus {
  const failure = error.failure;
  switch (failure.code) {
    case "notFound":
      return notFound(resource, name);
    case "alreadyExists":
      return alreadyExists(resource, name);
    case "conflict":
      return conflict(resource, name);
    case "precondition":
      return preconditionConflict(storedKind(resource), name, failure.field, failure);
    case "fenced":
      return failureStatus(412, "Fenced", "the sender no longer holds the Lease that its fencing token names");
    case "expired":
      return failure.continue === undefined
        ? expired(failure.message)
        : { ...expired(failure.message), metadata: { continue: failure.continue } };
    case "tooLargeResourceVersion":
      return tooLargeResourceVersion(String(failure.requested), String(failure.current));
    case "invalidContinue":
      return badRequest(failure.message);
    case "invalidResourceVersion":
      return badRequest(`invalid resource version: ${failure.message}`);
    case "timeout":
      return timeout(failure.message);
    case "unavailable":
      return serviceUnavailable(failure.message);
    case "tooLarge":
      return requestEntityTooLarge(`${failure.sizeBytes} bytes, limit is ${failure.limitBytes}`);
    case "tooManyRequests":
      return tooManyRequests("the store has too many requests waiting; try again later");
    case "corrupt":
      return internalError(`stored object ${failure.key} can't be read: ${failure.message}`);
  }
}

/** The error of a list that has unreadable rows. Its causes name their keys, so that an administrator can delete them. */
export function unreadableListError(
  { group, resource }: Subject["resource"],
  items: readonly EncodedObject[],
): StatusError {
  const causes: { reason: string; message: string; field?: string }[] = [];
  for (const item of items) {
    try {
      item.json();
    } catch (error) {
      if (!(error instanceof StorageError) || error.failure.code !== "corrupt") throw error;
      const { key, message } = error.failure;
      if (causes.push({ reason: "UnexpectedServerResponse", message, field: key }) === unreadableCausesMax) break;
    }
  }
  const more = causes.length > 1 ? ` (and ${causes.length - 1} more)` : "";
  const subject = group === "" ? resource : `${resource}.${group}`;
  const message = `failed to read one or more ${subject} from the storage: ${causes[0]?.message}${more}`;
  const details = { name: "list", ...(group === "" ? {} : { group }), kind: resource, causes };
  return new StatusError(failureStatus(500, "StorageReadError", message, details));
}

/** Events are stored in the core group whichever group serves them, and preconditions refer to the stored kind. */
function storedKind({ group, kind }: Subject["resource"]): KindName {
  return { group: kind === "Event" ? "" : group, kind };
}

/** Runs `work`, and converts a `StorageError` into a `StatusError` about `subject`. */
export async function withStatusErrors<T>(subject: Subject, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof StorageError
      ? new StatusError(statusOfStorageError(error, subject), { cause: error })
      : error;
  }
}

/** The Status to respond with; undefined for an unexpected error. */
export function expectedStatus(error: unknown): FailureStatus | undefined {
  if (error instanceof StatusError) return error.status;
  if (error instanceof SelectorError) return badRequest(error.message);
  if (error instanceof URIError) return badRequest(`the path can't be decoded: ${error.message}`);
  return undefined;
}

/**
 * Removes Retry-After where a retry is unsafe. Clients resend any request whose 429 or 5xx response has that header. A
 * write or a collection delete can take several store operations, so when one fails, an earlier one may have been
 * applied.
 */
export function withoutUnsafeRetry(
  status: FailureStatus,
  error: unknown,
  request: { readonly method: string; readonly verb: string },
): FailureStatus {
  const { retryAfterSeconds, ...details } = status.details ?? {};
  const isResent = retryAfterSeconds !== undefined && (status.code === 429 || status.code >= 500);
  if (!isResent || request.method === "GET" || request.method === "HEAD") return status;
  return request.verb === "deletecollection" || isCausedByStorage(error) ? { ...status, details } : status;
}

export function isCausedByStorage(error: unknown): boolean {
  return error instanceof StorageError || (error instanceof Error && isCausedByStorage(error.cause));
}
