// Which part of the old object a part of the new one was: fields by their name, items of lists by their keys. What can be
// followed and did not change may stay as it is, even where it is invalid.
import {
  deepEqual,
  exactJson,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  ownField,
} from "@triarch/apimachinery";
import type { SchemaNode } from "./crd-tree.ts";

export class Correlation {
  readonly value: JsonValue;
  readonly old: JsonValue | undefined;
  readonly #items: ReadonlyMap<string, JsonValue> | undefined;
  #isSame: boolean | undefined;

  constructor(node: SchemaNode | undefined, value: JsonValue, old: JsonValue | undefined) {
    this.value = value;
    this.old = old;
    const keys = node?.["x-kubernetes-list-map-keys"];
    const isMap = node?.["x-kubernetes-list-type"] === "map" && isList(keys) && isList(old);
    if (isMap) this.#items = new Map(old.map((item) => [keyText(keys, item), item]));
  }

  get isUnchanged(): boolean {
    this.#isSame ??= this.old !== undefined && isSame(this.value, this.old);
    return this.#isSame;
  }

  field(name: string): JsonValue | undefined {
    return isObject(this.old) ? ownField(this.old, name) : undefined;
  }

  /** Undefined also for items of lists that are no maps: their places say nothing. */
  item(node: SchemaNode, item: JsonValue): JsonValue | undefined {
    const keys = node["x-kubernetes-list-map-keys"];
    return this.#items !== undefined && isList(keys) ? this.#items.get(keyText(keys, item)) : undefined;
  }
}

/** What an object or list was held against last, and what came of it: each level of a document asks for all below it. */
const compared = new WeakMap<object, { readonly old: JsonValue; readonly isSame: boolean }>();

/** As `deepEqual`, for documents that do not change any more. */
function isSame(value: JsonValue | undefined, old: JsonValue | undefined): boolean {
  if (typeof value !== "object" || value === null || typeof old !== "object" || old === null) {
    return deepEqual(value, old);
  }
  const known = compared.get(value);
  if (known?.old === old) return known.isSame;
  const found = isList(value) || isList(old) ? isSameList(value, old) : isSameObject(value, old);
  compared.set(value, { old, isSame: found });
  return found;
}

function isSameList(value: JsonValue, old: JsonValue): boolean {
  if (!isList(value) || !isList(old) || value.length !== old.length) return false;
  return value.every((item, i) => isSame(item, old[i]));
}

function isSameObject(value: JsonObject, old: JsonObject): boolean {
  for (const name of Object.keys(value)) if (!isSame(value[name], ownField(old, name))) return false;
  return Object.keys(old).every((name) => old[name] === undefined || ownField(value, name) !== undefined);
}

/** By what a list that is a map knows an item. @param names of its keys */
export function keyOf(names: readonly JsonValue[], item: JsonValue): JsonObject {
  const held = names.flatMap((name): readonly (readonly [string, JsonValue])[] => {
    if (typeof name !== "string" || !isObject(item)) return [];
    const value = ownField(item, name);
    return value === undefined ? [] : [[name, value]];
  });
  return Object.fromEntries(held);
}

/** Another one for each other `keyOf`. */
export function keyText(names: readonly JsonValue[], item: JsonValue): string {
  let text = "";
  for (const name of names) {
    const value = typeof name === "string" && isObject(item) ? ownField(item, name) : undefined;
    text += `${value === undefined ? "" : exactJson(value)},`;
  }
  return text;
}
