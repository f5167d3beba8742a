// An object as the JSON of each top-level field. Admission runs on the main thread, where it parses only the fields that
// a plugin reads. For most kinds that is the metadata without its managed fields, which count as a field of their own.
import {
  childOf,
  exactJson,
  type JsonObject,
  type MutableObject,
  type MutableValue,
  objectAt,
  parseExactJson,
  setOwn,
} from "@triarch/apimachinery";

/** In a set of changes, undefined removes a field. */
export type SentFields = ReadonlyMap<string | typeof managedFields, string | undefined>;

/** Not a string, so that no field of a custom resource has this key. */
const managedFields = 0;

export function sentFields(
  object: JsonObject,
  isSkipped: (holder: JsonObject, name: string) => boolean = () => false,
): SentFields {
  const fields = new Map<string | typeof managedFields, string>();
  const metadata = objectAt(object, "metadata") ?? {};
  for (const name of Object.keys(object)) {
    if (name !== "metadata" && !isSkipped(object, name) && object[name] !== undefined)
      fields.set(name, exactJson(object[name]));
  }
  const others = Object.keys(metadata).filter((name) => name !== "managedFields");
  fields.set("metadata", exactJson(Object.fromEntries(others.map((name) => [name, metadata[name]]))));
  if (!isSkipped(metadata, "managedFields") && metadata["managedFields"] !== undefined)
    fields.set(managedFields, exactJson(metadata["managedFields"]));
  return fields;
}

/** Each field but the metadata is parsed when it is first read. */
export function lazyObject(fields: SentFields): MutableObject {
  const metadata = parseExactJson(fields.get("metadata") ?? "{}") as MutableObject;
  const object = { metadata };
  for (const [key, json] of fields) {
    if (json === undefined || key === "metadata") continue;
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

/** @param object from `lazyObject(before)` */
export function changedFields(before: SentFields, object: MutableObject): SentFields {
  const isUnread = (holder: JsonObject, name: string): boolean =>
    Object.getOwnPropertyDescriptor(holder, name)?.get !== undefined;
  const after = sentFields(object, isUnread);
  const keys = [...new Set([...after.keys(), ...before.keys()])];
  const changed = keys.filter((key) => !isUnread(...placeOf(object, key)) && before.get(key) !== after.get(key));
  return new Map(changed.map((key) => [key, after.get(key)]));
}

/** Callers hold references to the object and to its metadata, so both keep their identity. */
export function applyFields(object: MutableObject, changes: SentFields): void {
  for (const [key, json] of changes) {
    const [holder, name] = placeOf(object, key);
    if (json === undefined) Reflect.deleteProperty(holder, name);
    else if (key !== "metadata") setOwn(holder, name, parseExactJson(json) as MutableValue);
    else {
      const metadata = childOf(object, "metadata");
      for (const field of Object.keys(metadata)) if (field !== "managedFields") Reflect.deleteProperty(metadata, field);
      Object.assign(metadata, parseExactJson(json));
    }
  }
}

function placeOf(object: MutableObject, key: string | typeof managedFields): [MutableObject, string] {
  return key === managedFields ? [childOf(object, "metadata"), "managedFields"] : [object, key];
}
