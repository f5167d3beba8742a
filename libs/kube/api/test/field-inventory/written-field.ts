// Finds out whether a write keeps a field, by preparing an object that has only this field. Validation does not run.
import { isDeepStrictEqual } from "node:util";
import { type FieldSchema, fieldSchema, prune, strategyFor, type ValueSchema } from "@triarch/api";
import { isObject, type JsonObject, type JsonValue, type MutableObject } from "@triarch/apimachinery";
import { zeroOfField } from "../../src/schema/zero-values.ts";
import { nowMs } from "../strategy-server.ts";
import type { Occurrence } from "./schema-fields.ts";

const mapKey = "key";
const sampleDepthMax = 2;
const scalars = {
  string: "a",
  boolean: true,
  int32: 1,
  int64: 1,
  double: 1,
  bytes: "YQ==",
  time: "2026-01-02T03:04:05Z",
  microTime: "2026-01-02T03:04:05.000006Z",
  duration: "1s",
  quantity: "1",
  intOrString: 1,
} as const;

/** @returns those of a create, an update and a status update that keep the field, such as `update Pod spec.os` */
export function writesThatKeep({ resource, path }: Occurrence): string[] {
  const strategy = strategyFor(resource);
  const old = prune(resource.typeName, {});
  const writes: Record<string, (object: MutableObject) => void> = {
    create: (object) => strategy.prepareForCreate(object, { nowMs }),
    update: (object) => strategy.prepareForUpdate(object, old, { nowMs }),
  };
  if (strategy.hasStatus) writes["status"] = (object) => strategy.prepareForStatusUpdate(object, old, { nowMs });
  return Object.entries(writes).flatMap(([verb, prepare]) => {
    const object = prune(resource.typeName, objectWith(path));
    prepare(object);
    return isSet(object, path) ? [`${verb} ${resource.kind} ${path.map(({ name }) => name).join(".")}`] : [];
  });
}

function objectWith([field, ...rest]: readonly FieldSchema[]): JsonObject {
  if (field === undefined) return {};
  return { [field.name]: wrapped(field.value, (inner) => (rest.length > 0 ? objectWith(rest) : sample(inner, 0))) };
}

/** Puts a value into the lists and maps that `value` has around it. */
function wrapped(value: ValueSchema, innermost: (inner: ValueSchema) => JsonValue): JsonValue {
  if (value.kind === "list") return [wrapped(value.items, innermost)];
  return value.kind === "map" ? { [mapKey]: wrapped(value.values, innermost) } : innermost(value);
}

function sample(value: ValueSchema, depth: number): JsonValue {
  if (value.kind === "scalar") return scalars[value.scalar];
  if (value.kind !== "object") return { [mapKey]: "a" };
  const fields = depth < sampleDepthMax ? [...fieldSchema(value.typeName).values()] : [];
  return Object.fromEntries(
    fields.map((field) => [field.name, wrapped(field.value, (inner) => sample(inner, depth + 1))]),
  );
}

function isSet(holder: JsonValue | undefined, [field, ...rest]: readonly FieldSchema[]): boolean {
  const value = isObject(holder) && field !== undefined ? holder[field.name] : undefined;
  if (value === undefined || field === undefined) return false;
  return rest.length > 0 ? isSet(unwrapped(field.value, value), rest) : !isDeepStrictEqual(value, zeroOfField(field));
}

function unwrapped(schema: ValueSchema, value: JsonValue | undefined): JsonValue | undefined {
  if (schema.kind === "list") return unwrapped(schema.items, (value as readonly JsonValue[] | null | undefined)?.[0]);
  return schema.kind === "map" ? unwrapped(schema.values, isObject(value) ? value[mapKey] : undefined) : value;
}
