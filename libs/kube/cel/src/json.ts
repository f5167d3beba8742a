// Converts between JSON and CEL values. The schema type decides the CEL type: a string may be a timestamp, and an
// integer may be a double. Fields are converted on first access and then cached.
import {
  base64Bytes,
  isObject,
  jsonInteger,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  type MutableValue,
  ownField,
  quantityText,
  setOwn,
} from "@triarch/apimachinery";
import { unescapedName } from "./names.ts";
import { charactersPerStep, countSteps, step, StepsError } from "./steps.ts";
import { durationText, parseDuration, parseTimestamp, timestampText } from "./times.ts";
import { type CelType, dyn } from "./types.ts";
import { type CelMap, type CelValue, failed, isList, isMap, isTagged } from "./values.ts";

/** Converts JSON to a CEL value. `type` is the declared type, or `dyn` if it is unknown. */
export function fromJson(value: JsonValue | undefined, type: CelType = dyn): CelValue {
  if (value === undefined || value === null) return null;
  if (Array.isArray(value)) {
    step(value.length);
    const items = type.kind === "list" ? type.parameters[0] : dyn;
    return (value as readonly JsonValue[]).map((item) => fromJson(item, items));
  }
  if (isObject(value)) return new DocumentMap(value, type);
  if (typeof value === "number") {
    return type.kind !== "double" && Number.isInteger(value) ? BigInt(value) : value;
  }
  if (typeof value === "bigint") return type.kind === "double" ? Number(value) : value;
  if (typeof value !== "string") return value as boolean;
  switch (type.kind) {
    case "timestamp":
      return parseTimestamp(value) ?? failed(`Invalid date-time formatted string ${value}`);
    case "duration":
      return parseDuration(value) ?? failed(`Invalid duration ${value}`);
    case "bytes":
      return base64Bytes(value);
    default:
      return value;
  }
}

class DocumentMap implements CelMap {
  readonly kind = "map";
  readonly document: JsonObject;
  readonly #type: CelType;
  #known: Map<string, CelValue> | undefined;
  #keys: readonly string[] | undefined;

  constructor(document: JsonObject, type: CelType) {
    this.document = document;
    this.#type = type;
  }

  get size(): number {
    return this.keys().length;
  }

  get(key: CelValue): CelValue | undefined {
    if (typeof key !== "string") return undefined;
    step(key.length / charactersPerStep);
    const known = this.#known?.get(key);
    if (known !== undefined) return known;
    step(2 + key.length / 8);
    const isStruct = this.#type.kind === "struct";
    const field = ownField(this.document, isStruct ? unescapedName(key) : key);
    if (field === undefined) return undefined;
    const type = isStruct ? this.#type.field?.(key) : this.#type.kind === "map" ? this.#type.parameters[1] : dyn;
    const value = fromJson(field, type);
    (this.#known ??= new Map()).set(key, value);
    return value;
  }

  keys(): readonly CelValue[] {
    if (this.#keys === undefined) step((this.#keys = Object.keys(this.document)).length);
    return this.#keys;
  }
}

/** More values than any storable object has. */
const jsonValuesMax = 2_000_000;

/** Converts a CEL value to JSON. Returns `undefined` if it has no JSON form or is too large. */
export function toJson(value: CelValue): MutableValue | undefined {
  try {
    return countSteps(jsonValuesMax, () => written(value)).value;
  } catch (error) {
    if (error instanceof StepsError) return undefined;
    throw error;
  }
}

function written(value: CelValue): MutableValue | undefined {
  step();
  if (value === null || typeof value === "string" || typeof value === "boolean" || typeof value === "number") {
    return value;
  }
  if (typeof value === "bigint") return jsonInteger(value);
  if (value instanceof Uint8Array) return value.toBase64();
  if (isList(value)) {
    const items = value.map(written);
    return items.includes(undefined) ? undefined : (items as MutableValue[]);
  }
  if (isMap(value)) return objectOf(value);
  if (isTagged(value, "uint")) return jsonInteger(value.value);
  if (isTagged(value, "timestamp")) return timestampText(value.nanos);
  if (isTagged(value, "duration")) return durationText(value.nanos);
  return isTagged(value, "quantity") ? quantityText(value.quantity) : undefined;
}

function objectOf(map: CelMap): MutableObject | undefined {
  const object: MutableObject = {};
  for (const key of map.keys()) {
    const field = written(map.get(key) ?? null);
    if (typeof key !== "string" || field === undefined) return undefined;
    setOwn(object, key, field);
  }
  return object;
}
