// Bounds the size of the objects that this thread writes, and lets other requests run between the stages of a write.
// A request that exceeds a bound on the main thread is repeated on another; see ../large-objects.
import { jsonDepthMax, type StagedValidation } from "@triarch/api";
import {
  documentSize,
  type DocumentSize,
  documentValuesMax,
  type FieldError,
  type JsonObject,
  requestEntityTooLarge,
  StatusError,
  tooManyValues,
  workLimit,
} from "@triarch/apimachinery";
import type { EncodedObject } from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import type { ApiRequest } from "../request/response.ts";
import { runStages, yieldToOthers } from "../request/pause.ts";

/** A whole write of an object up to this size takes a few tens of milliseconds. */
const unpausedValuesMax = 2_000;
/** Managed fields repeat an object's structure a few levels further down. */
const objectDepthMax = jsonDepthMax + 8;
/** What an object that is already over the limit may gain, so that it can still get a condition or be finalized. */
const oversizeGrowthValuesMax = 100;

/** Bodies and stored objects up to this size are not measured, which would add a few percent to every write. */
const unmeasuredBytesMax = 16 * 1024;

/** To be awaited between two stages of a write. It does nothing for a small object. */
export type Pause = () => Promise<void> | undefined;

/** The pause of a small object, which its managed fields cannot take over the limits either. */
export const noPause: Pause = () => undefined;

/** Aliases in YAML and copies in a JSON patch can make a large object of a small body. */
export function isSmallBody({ body, headers }: Pick<ApiRequest, "body" | "headers">): boolean {
  return body.length <= unmeasuredBytesMax && !/yaml|json-patch/i.test(headers["content-type"] ?? "");
}

export function isSmallStored(object: EncodedObject | undefined): boolean {
  return object === undefined || object.itemTail().length <= unmeasuredBytesMax;
}

export function pauseFor(platform: Platform, ...objects: readonly (JsonObject | undefined)[]): Pause {
  return pauseAt(platform, documentSize(objects.filter((object) => object !== undefined)));
}

/** CEL rules can be costly on a small object too, so their stages always pause. */
export async function finishValidation(
  platform: Platform,
  { errors, rules }: StagedValidation,
  pause: Pause,
): Promise<readonly FieldError[]> {
  if (rules === undefined) return errors;
  await pause();
  return [...errors, ...(await runStages(rules, () => yieldToOthers(platform)))];
}

function pauseAt(platform: Platform, { values }: DocumentSize): Pause {
  return values > unpausedValuesMax ? () => yieldToOthers(platform) : noPause;
}

/**
 * Patches, defaults and managed fields make an object larger than its request.
 *
 * @param old the stored object; one that is over the limits already can still be changed
 * @throws StatusError 413
 */
export function checkObjectSize(platform: Platform, object: JsonObject, old?: JsonObject): Pause {
  const size = documentSize(object);
  const limit = workLimit(documentValuesMax);
  if (size.values <= limit && size.depth <= objectDepthMax) return pauseAt(platform, size);
  const before = documentSize(old ?? {});
  const valuesMax = Math.max(limit, before.values + oversizeGrowthValuesMax);
  if (size.values > valuesMax) throw tooManyValues("the object, with its defaults and managed fields,");
  if (size.depth > Math.max(objectDepthMax, before.depth)) {
    throw new StatusError(requestEntityTooLarge(`the object is nested deeper than ${jsonDepthMax} levels; flatten it`));
  }
  return () => yieldToOthers(platform);
}
