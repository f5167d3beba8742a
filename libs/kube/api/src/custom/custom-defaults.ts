// Applies the defaults of a schema to an object. A null in a field that is not nullable counts as absent.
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
  workLimit,
} from "@triarch/apimachinery";
import { propertiesOf, schemaAt, type SchemaNode } from "../validation/crd-tree.ts";

/** The most JSON characters that defaults may add to one object. A short list could otherwise expand to gigabytes. */
const defaultedCharactersMax = 3 * 1024 * 1024;

interface Budget {
  characters: number;
  values: number;
}

/**
 * Modifies `value` in place. Defaults also apply inside a value that came from a default.
 *
 * @throws StatusError 413 if the defaults exceed `defaultedCharactersMax` or `valuesMax`
 * Cost: O(value + schema + added values)
 */
export function fillDefaults(
  node: SchemaNode | undefined,
  value: MutableValue,
  valuesMax = workLimit(documentValuesMax),
): void {
  fill(node, value, { characters: defaultedCharactersMax, values: valuesMax });
}

function fill(node: SchemaNode | undefined, value: MutableValue, budget: Budget): void {
  if (node === undefined) return;
  if (Array.isArray(value)) {
    const items = schemaAt(node, "items");
    value.forEach((item, i) => {
      if (isMissing(items, item)) value[i] = defaultOf(items, budget) ?? null;
      fill(items, value[i] ?? null, budget);
    });
  } else if (isObject(value)) fillObject(node, value, budget);
}

function fillObject(node: SchemaNode, object: MutableObject, budget: Budget): void {
  const values = schemaAt(node, "additionalProperties");
  for (const [name, child] of defaultedProperties(node)) {
    const value = Object.hasOwn(object, name) ? object[name] : undefined;
    if (value === undefined || isMissing(child, value)) setOwn(object, name, defaultOf(child, budget) ?? null);
  }
  for (const name of Object.keys(object)) {
    const known =
      node.properties !== undefined && Object.hasOwn(node.properties, name) ? node.properties[name] : undefined;
    const child = known ?? values;
    const value = object[name] ?? null;
    if (isMissing(child, value)) {
      const made = defaultOf(child, budget);
      if (made === undefined) Reflect.deleteProperty(object, name);
      else setOwn(object, name, made);
    }
    const current = object[name];
    if (current !== undefined) fill(child, current, budget);
  }
}

const defaulted = new WeakMap<SchemaNode, ReturnType<typeof propertiesOf>>();

/** Cached, so that the cost of defaulting depends on the object and not on the number of properties in its schema. */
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

function defaultOf(node: SchemaNode | undefined, budget: Budget): MutableValue | undefined {
  const value = node?.default;
  if (value === undefined || value === null) return undefined;
  budget.characters -= typeof value === "string" ? value.length : exactJson(value).length;
  if (budget.characters < 0) {
    throw new StatusError(requestEntityTooLarge(`defaults add more than ${defaultedCharactersMax} characters`));
  }
  budget.values -= documentSize(value).values;
  if (budget.values < 0) throw tooManyValues("the object, with its defaults,");
  return deepCopyValue(value);
}
