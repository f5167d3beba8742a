// Encodes an object for the store on a worker, so that the main thread only passes its bytes on.
import {
  type EncodedObject,
  isSameObject,
  PreparedObject,
  type StoredResource,
  storedValues,
  type UpdateOptions,
} from "@triarch/api-storage";
import type { JsonObject } from "@triarch/apimachinery";
import { encodeForeign } from "../codec/messages.ts";

/** The store accepts a value of this size with its default limit, so no further one is prepared. */
const fittingBytesMax = 1_500_000;
const storedBytesMax = 1.5 * 1024 * 1024;

export function prepare(
  resource: StoredResource,
  object: JsonObject | PreparedObject,
  { keepsManagedFields }: UpdateOptions,
  current?: EncodedObject,
): PreparedObject {
  if (object instanceof PreparedObject) return object;
  const values: Uint8Array[] = [];
  for (const value of storedValues(resource, object, { encodeForeign, keepsManagedFields })) {
    values.push(value);
    if (value.length <= fittingBytesMax) break;
  }
  return new PreparedObject({ values, isUnchanged: current !== undefined && isSameObject(object, current.object()) });
}

export function fitsInStore(resource: StoredResource, object: JsonObject): boolean {
  return storedValues(resource, object, { encodeForeign }).some((value) => value.length <= storedBytesMax);
}
