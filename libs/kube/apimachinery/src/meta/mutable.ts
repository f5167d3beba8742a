// Objects are plain JSON. What reads takes the readonly `JsonObject`; what changes takes a `MutableObject`, which is
// always somebody's own deep copy: cached and stored objects are shared and never written.
import type { JsonObject, JsonValue } from "../json.ts";
import { isNumeric } from "../exact-json.ts";

/** A JSON document its holder may change. Assignable to `JsonValue` wherever reading is enough. */
export type MutableValue = string | number | bigint | boolean | null | MutableValue[] | MutableObject;
export interface MutableObject {
  [key: string]: MutableValue | undefined;
}

/** A copy that shares nothing with `value`. Fields that are `undefined` are left out. Cost: O(size). */
export function deepCopy(value: JsonObject): MutableObject {
  const copy: MutableObject = {};
  for (const key of Object.keys(value)) {
    const field = value[key];
    if (field !== undefined) setOwn(copy, key, deepCopyValue(field));
  }
  return copy;
}

export function deepCopyValue(value: JsonValue): MutableValue {
  if (value === null || typeof value !== "object") return value;
  return isList(value) ? value.map(deepCopyValue) : deepCopy(value);
}

/** Writes a field whatever its name is: plain assignment to `__proto__` would change the prototype instead. */
export function setOwn(object: MutableObject, key: string, value: MutableValue): void {
  if (key === "__proto__") {
    Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
  } else {
    object[key] = value;
  }
}

/** Equality of JSON values: order of keys is free, absent and `undefined` are the same. */
export function deepEqual(left: JsonValue | undefined, right: JsonValue | undefined): boolean {
  if (left === right) return true;
  if (left === undefined || right === undefined || left === null || right === null) return false;
  if (typeof left !== "object" || typeof right !== "object") return sameLargeNumber(left, right);
  if (isList(left) || isList(right)) {
    if (!isList(left) || !isList(right) || left.length !== right.length) return false;
    return left.every((item, i) => deepEqual(item, right[i]));
  }
  let unmatched = 0;
  for (const key of Object.keys(left)) {
    const value = left[key];
    if (value === undefined) continue;
    if (!Object.hasOwn(right, key) || !deepEqual(value, right[key])) return false;
    unmatched++;
  }
  for (const key of Object.keys(right)) if (right[key] !== undefined) unmatched--;
  return unmatched === 0;
}

/**
 * Equality of canonical documents as Go's `equality.Semantic` sees it: an empty list is the same as an absent one. What is
 * `{}` in such a document is a struct, and one of nothing is more than none: an empty selector selects everything.
 * Decides whether a spec changed.
 */
export function semanticEqual(left: JsonValue | undefined, right: JsonValue | undefined): boolean {
  if (left === right) return true;
  if (isVoid(left) && isVoid(right)) return true;
  if (left === undefined || right === undefined || left === null || right === null) return false;
  if (typeof left !== "object" || typeof right !== "object") return sameLargeNumber(left, right);
  if (isList(left) || isList(right)) {
    if (!isList(left) || !isList(right) || left.length !== right.length) return false;
    return left.every((item, i) => semanticEqual(item, right[i]));
  }
  for (const key of Object.keys(left)) if (!semanticEqual(left[key], ownField(right, key))) return false;
  for (const key of Object.keys(right)) if (!Object.hasOwn(left, key) && !isVoid(right[key])) return false;
  return true;
}

/** The float 1e18 is written without an exponent, and so read back as an integer. */
function sameLargeNumber(left: JsonValue, right: JsonValue): boolean {
  return typeof left !== typeof right && isNumeric(left) && isNumeric(right) && String(left) === String(right);
}

export function isList(value: JsonValue | undefined): value is readonly JsonValue[] {
  return Array.isArray(value);
}

export function isObject(value: JsonValue | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The field of the object itself, never one inherited from `Object.prototype`. */
export function ownField(object: JsonObject, key: string): JsonValue | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

export function objectAt(object: JsonObject, key: string): JsonObject | undefined {
  const value = ownField(object, key);
  return isObject(value) ? value : undefined;
}

export function listAt(object: JsonObject, key: string): readonly JsonValue[] {
  const value = ownField(object, key);
  return isList(value) ? value : [];
}

/** The text at `key`, or `""`: Go's zero value, which is how Kubernetes reads a field that is not there. */
export function textAt(object: JsonObject | undefined, key: string): string {
  const value = object === undefined ? undefined : ownField(object, key);
  return typeof value === "string" ? value : "";
}

/** For comparisons and arithmetic: a large integer is rounded, so do not write the result back. */
export function numberAt(object: JsonObject | undefined, key: string): number | undefined {
  const value = object === undefined ? undefined : ownField(object, key);
  return isNumeric(value) ? Number(value) : undefined;
}

/** The object at `key` for writing, made where it is missing. Never `Object.prototype`, whatever a client calls the key. */
export function childOf(object: MutableObject, key: string): MutableObject {
  const value = Object.hasOwn(object, key) ? object[key] : undefined;
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value;
  const made: MutableObject = {};
  setOwn(object, key, made);
  return made;
}

/**
 * Copies one field from `source` into `target`, or removes it where `source` has none.
 * Used to keep what an update may not touch.
 */
export function carryField(target: MutableObject, source: JsonObject, key: string): void {
  const value = ownField(source, key);
  if (value === undefined) delete target[key];
  else target[key] = deepCopyValue(value);
}

/**
 * Reads a document as one of the generated API types. Sound after the structure check, which has refused wrong types;
 * this is the one place that says so. Lists and maps that Go writes as `null` are absent in what is returned.
 * Cost: O(size) to look for nulls, and a copy of each object that has some and of those around it; the rest is shared.
 * Nothing where the object is being judged and was read before.
 */
export function typed<T>(object: JsonObject): T {
  const known = judgedObjects.get(object);
  if (known !== undefined) return known as unknown as T;
  const read = withoutNulls(object);
  if (judgedObjects.has(object)) judgedObjects.set(object, read);
  return read as unknown as T;
}

/** What `typed` gave for the objects that are being judged, and for the spec, status and so on in them. */
const judgedObjects = new Map<JsonObject, JsonObject | undefined>();

/** Runs `judge`, which asks for the same objects many times and changes none of them. */
export function judging<T>(objects: readonly JsonObject[], judge: () => T): T {
  if (judgedObjects.size > 0) return judge();
  for (const object of objects) {
    judgedObjects.set(object, undefined);
    for (const key in object) {
      const field = object[key];
      if (isObject(field)) judgedObjects.set(field, undefined);
    }
  }
  try {
    return judge();
  } finally {
    judgedObjects.clear();
  }
}

/** Visits each value once, and copies only the objects and lists that lead to a null field. */
function withoutNulls(value: JsonObject): JsonObject {
  let changed: Map<string, JsonValue> | undefined;
  // No list of keys is made: documents are plain.
  for (const key in value) {
    const field = value[key];
    if (typeof field !== "object") continue;
    const read = plain(field);
    if (field === null || read !== field) (changed ??= new Map()).set(key, read);
  }
  return changed === undefined ? value : copyWithoutNulls(value, changed);
}

function copyWithoutNulls(value: JsonObject, changed: ReadonlyMap<string, JsonValue>): JsonObject {
  const copy: MutableObject = {};
  for (const key of Object.keys(value)) {
    const field = changed.get(key) ?? value[key];
    if (field !== undefined && field !== null) setOwn(copy, key, field as MutableValue);
  }
  return copy;
}

/** A null in a list stays: it is an item. */
function plain(value: JsonValue): JsonValue {
  if (typeof value !== "object" || value === null) return value;
  if (!isList(value)) return withoutNulls(value);
  let copy: JsonValue[] | undefined;
  for (let i = 0; i < value.length; i++) {
    const item = value[i] as JsonValue;
    const read = plain(item);
    if (!Object.is(read, item)) (copy ??= [...value])[i] = read;
  }
  return copy ?? value;
}

function isVoid(value: JsonValue | undefined): boolean {
  if (value === undefined || value === null) return true;
  return isList(value) && value.length === 0;
}
