// The values under which an object can be stored. Kubernetes stores built-in kinds as protobuf, which is smaller than
// JSON, and drops the managed fields of an object that does not fit. So an object that it accepts fits in one of these.
import { deepEqual, type JsonObject, objectAt } from "@triarch/apimachinery";
import { encodeStored } from "./stored-form.ts";
import type { StoredResource } from "./types.ts";

/** Converts the JSON of a built-in object to Kubernetes' protobuf envelope. `@triarch/api` implements it. */
export type EncodeForeign = (resource: StoredResource, json: Uint8Array) => Uint8Array;

export interface ValueOptions {
  readonly encodeForeign?: EncodeForeign | undefined;
  readonly keepsManagedFields?: boolean | undefined;
}

/** An object that another thread has encoded and compared, so that this one need not decode it. */
export class PreparedObject {
  /** From `storedValues`. */
  readonly values: readonly Uint8Array[];
  /** It equals the object that the change was decided on. */
  readonly isUnchanged: boolean;

  constructor({ values, isUnchanged }: Pick<PreparedObject, "values" | "isUnchanged">) {
    this.values = values;
    this.isUnchanged = isUnchanged;
  }
}

/** The first is JSON. Each later one is for when the store has rejected the previous one as too large. */
export function* storedValues(
  resource: StoredResource,
  object: JsonObject,
  options: ValueOptions,
): Generator<Uint8Array> {
  const json = encodeStored(resource, object);
  yield json;
  if (resource.custom === undefined && options.encodeForeign !== undefined) yield options.encodeForeign(resource, json);
  const { managedFields, ...metadata } = objectAt(object, "metadata") ?? {};
  if (managedFields !== undefined && options.keepsManagedFields !== true)
    yield* storedValues(resource, { ...object, metadata }, options);
}

/** Compares two objects, ignoring the resource version, which is not stored. */
export function isSameObject(next: JsonObject, current: JsonObject): boolean {
  const { metadata: nextMetadata, ...nextRest } = next;
  const { metadata: currentMetadata, ...currentRest } = current;
  const { resourceVersion: _, ...left } = nextMetadata as JsonObject;
  const { resourceVersion: __, ...right } = currentMetadata as JsonObject;
  return deepEqual(left, right) && deepEqual(nextRest, currentRest);
}
