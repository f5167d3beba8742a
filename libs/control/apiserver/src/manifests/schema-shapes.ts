// Builders of structural schemas for built-in custom resources, and the fields that such a schema would prune. Pure.
import { isObject, type JsonObject, type JsonValue, objectAt, ownField } from "@triarch/apimachinery";

export type Fields = Readonly<Record<string, JsonObject>>;

export const string = { type: "string" };
export const boolean = { type: "boolean" };
export const integer = { type: "integer" };
export const intOrString = { anyOf: [integer, string], "x-kubernetes-int-or-string": true };
export const anyValue = { "x-kubernetes-preserve-unknown-fields": true };

export const oneOf = (...values: string[]): JsonObject => ({ ...string, enum: values });
export const list = (items: JsonObject): JsonObject => ({ type: "array", items });
export const map = (additionalProperties: JsonObject): JsonObject => ({ type: "object", additionalProperties });

export function object(properties: Fields, ...required: string[]): JsonObject {
  return { type: "object", properties, ...(required.length > 0 && { required }) };
}

/** Fields of one type. @param names separated by white space */
export function each(schema: JsonObject, names: string): Fields {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, schema]));
}

/** The paths of the fields in `value` that the schema does not name. An object without `properties` is not examined. */
export function* unknownFields(schema: JsonObject, value: JsonValue | undefined, path = ""): Generator<string> {
  const [items, properties] = [objectAt(schema, "items"), objectAt(schema, "properties")];
  if (items !== undefined && Array.isArray(value)) {
    for (const [index, item] of (value as readonly JsonValue[]).entries())
      yield* unknownFields(items, item, `${path}[${index}]`);
  }
  if (properties === undefined || !isObject(value)) return;
  for (const [name, child] of Object.entries(value)) {
    const childPath = path === "" ? name : `${path}.${name}`;
    const childSchema = ownField(properties, name);
    if (isObject(childSchema)) yield* unknownFields(childSchema, child, childPath);
    else yield childPath;
  }
}
