// Encodes a pod as the protobuf message of `v1.Pod`. The encoder of @triarch/api needs the schema of the whole API, which
// is too much memory for a node. Unlike that one, this writes only the fields that are present.
import { isList, isObject, type JsonObject, type JsonValue, parseTime, type Pod } from "@triarch/apimachinery";
import { concatBytes, utf8 } from "@triarch/base";
import { field, encodeField } from "@triarch/protobuf";
import podMessages from "../generated/pod-messages.json" with { type: "json" };

/** By type and field: `NUMBER SHAPE`. The number `2.1` is field 1 of a message in field 2, which JSON inlines. */
const types: Readonly<Record<string, Readonly<Record<string, string>>>> = podMessages;

/** @throws Error for a value of the wrong type */
export function encodePod(pod: Pod): Uint8Array {
  return messageOf("api.core.v1.Pod", pod as JsonObject);
}

function messageOf(type: string, object: JsonObject): Uint8Array {
  const byNumber = new Map<string, Uint8Array[]>();
  for (const [name, notation] of Object.entries(types[type] ?? {})) {
    const value = object[name];
    if (value === undefined || value === null) continue;
    const [path = "", shape = ""] = notation.split(" ");
    const dot = path.lastIndexOf(".");
    const outer = path.slice(0, Math.max(dot, 0));
    byNumber.set(outer, [...(byNumber.get(outer) ?? []), fieldOf(Number(path.slice(dot + 1)), shape, value)]);
  }
  const wrap = (content: Uint8Array, number: string): Uint8Array => nested(Number(number), content);
  return concatBytes(
    [...byNumber].map(([outer, parts]) => (outer.match(/\d+/g) ?? []).reduceRight(wrap, concatBytes(parts))),
  );
}

function fieldOf(number: number, shape: string, value: JsonValue): Uint8Array {
  if (shape.startsWith("[]") && isList(value))
    return concatBytes(value.map((item) => fieldOf(number, shape.slice(2), item)));
  if (shape.startsWith("{}") && isObject(value)) {
    const entries = Object.entries(value).map(([key, item]) =>
      nested(number, text(1, key), fieldOf(2, shape.slice(2), item ?? "")),
    );
    return concatBytes(entries);
  }
  if (shape.startsWith("@") && isObject(value)) return nested(number, messageOf(shape.slice(1), value));
  // Free-form JSON, which in a pod is only `fieldsV1`.
  if (shape.startsWith("?")) return nested(number, text(1, JSON.stringify(value)));
  const encoded = scalarOf(number, shape, value);
  if (encoded === undefined) throw new Error(`${JSON.stringify(value)} is not of the type ${shape}`);
  return encoded;
}

function scalarOf(number: number, shape: string, value: JsonValue): Uint8Array | undefined {
  const isString = typeof value === "string";
  const isNumber = typeof value === "number";
  switch (shape) {
    case "string":
      return isString ? text(number, value) : undefined;
    case "boolean":
      return typeof value === "boolean" ? integer(number, Number(value)) : undefined;
    case "int32":
    case "int64":
      return isNumber ? integer(number, value) : undefined;
    case "quantity":
      if (isString) return nested(number, text(1, value));
      return isNumber ? nested(number, text(1, JSON.stringify(value))) : undefined;
    case "intOrString":
      if (isString) return nested(number, integer(1, 1), text(3, value));
      return isNumber ? nested(number, integer(1, 0), integer(2, value)) : undefined;
    case "time":
      return isString ? nested(number, integer(1, Math.floor((parseTime(value) ?? 0) / 1000))) : undefined;
    default:
      return undefined;
  }
}

function nested(number: number, ...parts: readonly Uint8Array[]): Uint8Array {
  return encodeField(field.optionalBytes(number), concatBytes(parts));
}

function text(number: number, value: string): Uint8Array {
  return nested(number, utf8(value));
}

function integer(number: number, value: number): Uint8Array {
  return encodeField(field.optionalInteger(number), value);
}
