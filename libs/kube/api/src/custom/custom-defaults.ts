// Defaults of a schema put into an object. A null where there may be none counts as absent.
import {
  deepCopyValue,
  documentSize,
  documentValuesMax,
  exactJson,
  isObject,
  type JsonValue,
  type MutableObject,
  type MutableValue,
  requestEntityTooLarge,
  setOwn,
  StatusError,
  tooManyValues,
} from "@triarch/apimachinery";
import { propertiesOf, schemaAt, type SchemaNode } from "../validation/crd-tree.ts";

/** What defaults may add to one object, in characters of JSON: a short list may stand for gigabytes. */
export const defaultedCharactersMax = 3 * 1024 * 1024;

interface Room {
  characters: number;
  values: number;
}

/**
 * Changes `value` in place. Defaults of what is made by a default are filled in too.
 *
 * @throws StatusError 413 past `defaultedCharactersMax` or `valuesMax`
 * Cost: O(value + schema + what is added)
 */
export function fillDefaults(node: SchemaNode | undefined, value: MutableValue, valuesMax = documentValuesMax): void {
  fill(node, value, { characters: defaultedCharactersMax, values: valuesMax });
}

function fill(node: SchemaNode | undefined, value: MutableValue, room: Room): void {
  if (node === undefined) return;
  if (Array.isArray(value)) {
    const items = schemaAt(node, "items");
    value.forEach((item, i) => {
      if (isMissing(items, item)) value[i] = defaultOf(items, room) ?? null;
      fill(items, value[i] ?? null, room);
    });
  } else if (isObject(value)) fillObject(node, value, room);
}

function fillObject(node: SchemaNode, object: MutableObject, room: Room): void {
  const values = schemaAt(node, "additionalProperties");
  for (const [name, child] of defaultedProperties(node)) {
    const value = Object.hasOwn(object, name) ? object[name] : undefined;
    if (value === undefined || isMissing(child, value)) setOwn(object, name, defaultOf(child, room) ?? null);
  }
  for (const name of Object.keys(object)) {
    const known =
      node.properties !== undefined && Object.hasOwn(node.properties, name) ? node.properties[name] : undefined;
    const child = known ?? values;
    const value = object[name] ?? null;
    if (isMissing(child, value)) {
      const made = defaultOf(child, room);
      if (made === undefined) Reflect.deleteProperty(object, name);
      else setOwn(object, name, made);
    }
    const current = object[name];
    if (current !== undefined) fill(child, current, room);
  }
}

const defaulted = new WeakMap<SchemaNode, ReturnType<typeof propertiesOf>>();

/** Cached, so that an object costs what it has and gains, however many properties its schema has. */
function defaultedProperties(node: SchemaNode): ReturnType<typeof propertiesOf> {
  const known = defaulted.get(node);
  if (known !== undefined) return known;
  const properties = propertiesOf(node).filter(([, child]) => child.default !== undefined && child.default !== null);
  defaulted.set(node, properties);
  return properties;
}

function isMissing(node: SchemaNode | undefined, value: JsonValue): boolean {
  return value === null && node !== undefined && node.nullable !== true;
}

function defaultOf(node: SchemaNode | undefined, room: Room): MutableValue | undefined {
  const value = node?.default;
  if (value === undefined || value === null) return undefined;
  room.characters -= typeof value === "string" ? value.length : exactJson(value).length;
  if (room.characters < 0) {
    throw new StatusError(requestEntityTooLarge(`defaults add more than ${defaultedCharactersMax} characters`));
  }
  room.values -= documentSize(value).values;
  if (room.values < 0) throw tooManyValues("the object, with its defaults,");
  return deepCopyValue(value);
}
