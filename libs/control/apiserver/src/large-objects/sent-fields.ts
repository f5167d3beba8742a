// An object as the JSON of each top-level field. Admission runs on the main thread, where it parses only the fields that
// a plugin reads. For most kinds that is the metadata without its lists and maps, which count as fields of their own.
import type { Stages } from "@triarch/api";
import { parseInStages } from "@triarch/api-storage";
import {
  childOf,
  exactJson,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  type MutableValue,
  objectAt,
  parseExactJson,
  setOwn,
} from "@triarch/apimachinery";
import { assertDefined, utf8 } from "@triarch/base";

/** A number is an index in `metadataParts`, so that no field of a custom resource has that key. */
type FieldKey = string | number;

export type SentFields = ReadonlyMap<FieldKey, string>;
/** The JSON is in pieces, which the worker joins. Undefined removes a field. */
export type ChangedFields = ReadonlyMap<FieldKey, readonly string[] | undefined>;

const metadataParts = ["labels", "annotations", "ownerReferences", "finalizers", "managedFields"];
const itemsPerStage = 500;

export function sentFields(object: JsonObject): SentFields {
  return new Map(fieldsOf(object, () => false).map(([key, value]) => [key, exactJson(value)]));
}

/** Each field but the metadata is parsed when it is first read. */
export function lazyObject(fields: SentFields): MutableObject {
  const metadata = parseExactJson(fields.get("metadata") ?? "{}") as MutableObject;
  const object = { metadata };
  for (const [key, json] of fields) {
    if (key === "metadata") continue;
    const [holder, name] = placeOf(object, key);
    const set = (value: unknown): void => void Object.defineProperty(holder, name, { value, writable: true });
    const get = (): unknown => {
      set(parseExactJson(json));
      return holder[name];
    };
    Object.defineProperty(holder, name, { get, set, enumerable: true, configurable: true });
  }
  return object;
}

/** Parses the top-level fields in slices. @param object from `lazyObject(fields)`, before any is read */
export function* parseAhead(fields: SentFields, object: MutableObject): Stages<void> {
  for (const [key, json] of fields) {
    if (typeof key === "number" || key === "metadata") continue;
    setOwn(object, key, yield* parseInStages(utf8(json)));
    yield;
  }
}

/** @param object from `lazyObject(before)` */
export function* changedFieldsInStages(before: SentFields, object: MutableObject): Stages<ChangedFields> {
  const changes = new Map<FieldKey, readonly string[] | undefined>();
  for (const key of before.keys()) if (!isUnread(...placeOf(object, key))) changes.set(key, undefined);
  for (const [key, value] of fieldsOf(object, isUnread)) {
    const pieces = key === "spec" && isObject(value) ? yield* specPieces(value) : [exactJson(value)];
    if (isJoined(before.get(key), pieces)) changes.delete(key);
    else changes.set(key, pieces);
    yield;
  }
  return changes;
}

/** Callers hold references to the object and to its metadata, so both keep their identity. */
export function applyFields(object: MutableObject, changes: ChangedFields): void {
  for (const [key, pieces] of changes) {
    const json = pieces?.join("");
    const [holder, name] = placeOf(object, key);
    if (json === undefined) Reflect.deleteProperty(holder, name);
    else if (key !== "metadata") setOwn(holder, name, parseExactJson(json) as MutableValue);
    else {
      const metadata = childOf(object, "metadata");
      for (const field of Object.keys(metadata))
        if (!metadataParts.includes(field)) Reflect.deleteProperty(metadata, field);
      Object.assign(metadata, parseExactJson(json));
    }
  }
}

function fieldsOf(
  object: JsonObject,
  isSkipped: (holder: JsonObject, name: string) => boolean,
): readonly (readonly [FieldKey, JsonValue])[] {
  const metadata = objectAt(object, "metadata") ?? {};
  const field = (key: FieldKey, holder: JsonObject, name: string): (readonly [FieldKey, JsonValue])[] => {
    const value = isSkipped(holder, name) ? undefined : holder[name];
    return value === undefined ? [] : [[key, value]];
  };
  const others = Object.keys(metadata).filter((name) => !metadataParts.includes(name));
  return [
    ...Object.keys(object).flatMap((name) => (name === "metadata" ? [] : field(name, object, name))),
    ["metadata", Object.fromEntries(others.map((name) => [name, metadata[name]]))],
    ...metadataParts.flatMap((name, index) => field(index, metadata, name)),
  ];
}

/** The pieces of `exactJson(spec)`, with its long lists in slices. */
function* specPieces(spec: JsonObject): Stages<readonly string[]> {
  const isLong = (value: JsonValue | undefined): value is readonly JsonValue[] =>
    isList(value) && value.length > itemsPerStage;
  if (!Object.values(spec).some(isLong)) return [exactJson(spec)];
  const pieces: string[] = [];
  for (const [name, value] of Object.entries(spec)) {
    if (value === undefined) continue;
    pieces.push(`${pieces.length === 0 ? "{" : ","}${JSON.stringify(name)}:`);
    if (isLong(value)) yield* addList(pieces, value);
    else pieces.push(exactJson(value));
  }
  return [...pieces, "}"];
}

function* addList(pieces: string[], list: readonly JsonValue[]): Stages<void> {
  for (let start = 0; start < list.length; start += itemsPerStage) {
    pieces.push(start === 0 ? "[" : ",", exactJson(list.slice(start, start + itemsPerStage)).slice(1, -1));
    yield;
  }
  pieces.push("]");
}

function isJoined(text: string | undefined, pieces: readonly string[]): boolean {
  return text?.length === pieces.reduce((sum, { length }) => sum + length, 0) && text === pieces.join("");
}

function isUnread(holder: JsonObject, name: string): boolean {
  return Object.getOwnPropertyDescriptor(holder, name)?.get !== undefined;
}

function placeOf(object: MutableObject, key: FieldKey): [MutableObject, string] {
  if (typeof key === "string") return [object, key];
  return [childOf(object, "metadata"), assertDefined(metadataParts[key], "the key is an index of the parts")];
}
