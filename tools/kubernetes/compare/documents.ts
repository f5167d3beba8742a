// Paths into JSON documents, and the edits that the generator makes and the reducer undoes.
import { exactJson, type JsonObject, type JsonValue } from "@triarch/apimachinery";

export type Path = readonly (string | number)[];

export interface Edit {
  readonly path: Path;
  /** Absent to remove the field or the item. */
  readonly value?: JsonValue;
}

export function isObject(value: JsonValue | undefined): value is JsonObject {
  return value !== null && typeof value === "object" && !Array.isArray(value);
}

export function isList(value: JsonValue | undefined): value is readonly JsonValue[] {
  return Array.isArray(value);
}

export function valueAt(document: JsonValue | undefined, path: Path): JsonValue | undefined {
  return path.reduce((value, key) => {
    if (typeof key === "number") return isList(value) ? value[key] : undefined;
    return isObject(value) ? value[key] : undefined;
  }, document);
}

export function stringAt(document: JsonValue | undefined, ...path: Path): string {
  const value = valueAt(document, path);
  return typeof value === "string" ? value : "";
}

export function listAt(document: JsonValue | undefined, ...path: Path): readonly JsonValue[] {
  const value = valueAt(document, path);
  return isList(value) ? value : [];
}

export function childrenOf(value: JsonValue | undefined): readonly (readonly [string | number, JsonValue])[] {
  if (isList(value)) return [...value.entries()];
  if (!isObject(value)) return [];
  return Object.entries(value).flatMap(([key, child]) => (child === undefined ? [] : [[key, child] as const]));
}

/** Returns a changed copy. Missing parents are created, and an index beyond the end of a list appends. */
export function edited(object: JsonObject, edits: readonly Edit[]): JsonObject {
  return edits.reduce((result, { path, value }) => replaced(result, path, value) as JsonObject, object);
}

function replaced(parent: JsonValue | undefined, path: Path, value: JsonValue | undefined): JsonValue | undefined {
  const [key, ...rest] = path;
  if (key === undefined) return value;
  const old = valueAt(parent, [key]);
  if (old === undefined && value === undefined) return parent;
  const child = replaced(old, rest, value);
  if (typeof key === "number") return listAt(parent).toSpliced(key, 1, ...(child === undefined ? [] : [child]));
  const { [key]: _, ...others } = isObject(parent) ? parent : {};
  return child === undefined ? others : { ...(isObject(parent) ? parent : {}), [key]: child };
}

export function pathText(path: Path): string {
  return path.map((key, i) => (typeof key === "number" ? `[${key}]` : i === 0 ? key : `.${key}`)).join("");
}

export function shown(value: JsonValue | undefined): string {
  return value === undefined ? "absent" : exactJson(value);
}
