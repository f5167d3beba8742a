// The cost of a document follows its number of values more than its bytes: 3 MiB of `{},` is a million objects.
import type { JsonValue } from "./json.ts";
import { isList } from "./meta/mutable.ts";
import { requestEntityTooLarge, StatusError } from "./meta/status.ts";

/** Scalars, lists and maps in a document that a thread handles between other requests. See `workLimit`. */
export const documentValuesMax = 100_000;

/** Enough for any body of 3 MiB, with its managed fields. */
const raisedWorkFactor = 32;
let workFactor = 1;

/**
 * A limit on the work for one document, as it applies on this thread. Exceeding one must give 413.
 *
 * @param sharedMax the limit on a thread that also serves other requests, if `base` would hold it for too long
 */
export function workLimit(base: number, sharedMax = base): number {
  return workFactor > 1 ? base * workFactor : sharedMax;
}

/** For a program that judges a document as an API server would, and has no other requests to serve. */
export function withRaisedWorkLimits<T>(work: () => T): T {
  const outer = workFactor;
  workFactor = raisedWorkFactor;
  try {
    return work();
  } finally {
    workFactor = outer;
  }
}

/** For a thread that serves only large documents. */
export function raiseWorkLimits(): void {
  workFactor = raisedWorkFactor;
}

export function areWorkLimitsRaised(): boolean {
  return workFactor > 1;
}

export interface DocumentSize {
  readonly values: number;
  /** Levels of lists and maps. */
  readonly depth: number;
}

/** Nothing below this level is measured, so that any document fits the stack. */
const measuredDepthMax = 2_000;

/** Cost: O(document). */
export function documentSize(document: JsonValue): DocumentSize {
  const size = { values: 0, depth: 0 };
  measure(document, 1, size);
  return size;
}

function measure(value: JsonValue | undefined, depth: number, size: { values: number; depth: number }): void {
  size.values += 1;
  if (typeof value !== "object" || value === null) return;
  if (depth > size.depth) size.depth = depth;
  if (depth === measuredDepthMax) return;
  if (isList(value)) for (const item of value) measure(item, depth + 1, size);
  else for (const key in value) measure(value[key], depth + 1, size);
}

/**
 * Builds the 413 error.
 *
 * @param subject what is too large, such as "the body"
 */
export function tooManyValues(subject: string, valuesMax = workLimit(documentValuesMax)): StatusError {
  const remedy = "split it into several objects, or store bulk data as one string";
  return new StatusError(
    requestEntityTooLarge(`${subject} has more than ${valuesMax} values (fields and list items); ${remedy}`),
  );
}
