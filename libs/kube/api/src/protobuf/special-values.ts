// Codecs for values that are messages in protobuf but scalars or free-form values in JSON: times, quantities,
// IntOrString, RawExtension, FieldsV1 and the unions of a JSON schema.
import { utf8, utf8TextStrict } from "@triarch/base";
import LongModule from "long";
import type { Reader, Writer } from "protobufjs/minimal.js";
import {
  exactJson,
  type JsonValue,
  microTimeText,
  type MutableObject,
  type MutableValue,
  parseTime,
  parseUntrustedJson,
  StatusError,
  timeText,
} from "@triarch/apimachinery";
import { countValues } from "../structure/json-scanner.ts";
import { readMessage } from "./decoder.ts";
import { writeMessage } from "./encoder.ts";
import { chargeValues } from "./value-budget.ts";
import { ProtobufError } from "./wire.ts";

// The package "long" has ESM and CommonJS builds. Under nodenext its class is the default export.
const Long = LongModule;

const fieldOfType = (number: number, wireType: number): number => (number << 3) | wireType;

/** Reads an int64. Values beyond 2^53-1 are returned as a `bigint`. */
export function readInt64(reader: Reader): number | bigint {
  const value: unknown = reader.int64();
  const long = Long.fromValue(value as LongModule | number);
  const nearest = long.toNumber();
  return Number.isSafeInteger(nearest) ? nearest : BigInt(long.toString());
}

/** Calls `read` for each field of a small message up to `end`, and skips the fields for which it returns false. */
function readSmall(reader: Reader, end: number, read: (field: number, wireType: number) => boolean): void {
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (!read(tag >>> 3, tag & 7)) reader.skipType(tag & 7);
  }
  if (reader.pos !== end) throw new ProtobufError(`protobuf: a field runs past the end of its message at byte ${end}`);
}

/** @returns null for a time that was never set */
export function readTime(reader: Reader, end: number, form: "time" | "microTime"): string | null {
  // An unset time is an empty message. The start of 1970 has both fields, with the value 0.
  if (reader.pos === end) return null;
  let seconds = 0;
  let nanos = 0;
  readSmall(reader, end, (field, wireType) => {
    if (wireType !== 0) return false;
    if (field === 1) seconds = Number(readInt64(reader));
    else if (field === 2) nanos = reader.int32();
    else return false;
    return true;
  });

  return form === "time" ? timeText(seconds * 1000) : microTimeText(seconds * 1000 + nanos / 1_000_000);
}

/**
 * An unset time is an empty message.
 *
 * @throws ProtobufError if the value is not a valid time
 */
export function writeTime(writer: Writer, value: JsonValue | undefined, form: "time" | "microTime"): void {
  if (value === undefined || value === null) return;
  const ms = typeof value === "string" ? parseTime(value) : undefined;
  if (ms === undefined) throw new ProtobufError(`protobuf: ${exactJson(value)} is not a time`);
  const seconds = Math.floor(ms / 1000);
  const nanos = form === "time" ? 0 : Math.round((ms - seconds * 1000) * 1000) * 1000;
  writer.uint32(fieldOfType(1, 0)).int64(seconds);
  writer.uint32(fieldOfType(2, 0)).int32(nanos);
}

export function readQuantity(reader: Reader, end: number): string {
  let text = "0";
  readSmall(reader, end, (field, wireType) => {
    if (field !== 1 || wireType !== 2) return false;
    text = reader.string();
    return true;
  });
  return text;
}

export function writeQuantity(writer: Writer, text: string): void {
  writer.uint32(fieldOfType(1, 2)).string(text);
}

export function readIntOrString(reader: Reader, end: number): string | number {
  let isText = false;
  let number = 0;
  let text = "";
  readSmall(reader, end, (field, wireType) => {
    if (field === 1 && wireType === 0) isText = reader.int32() === 1;
    else if (field === 2 && wireType === 0) number = reader.int32();
    else if (field === 3 && wireType === 2) text = reader.string();
    else return false;
    return true;
  });
  return isText ? text : number;
}

export function writeIntOrString(writer: Writer, value: string | number): void {
  writer.uint32(fieldOfType(1, 0)).int32(typeof value === "string" ? 1 : 0);
  writer.uint32(fieldOfType(2, 0)).int32(typeof value === "string" ? 0 : value);
  writer.uint32(fieldOfType(3, 2)).string(typeof value === "string" ? value : "");
}

const jsonSchemaProps = "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaProps";

/** Free-form JSON of the named type. @throws ProtobufError when the bytes inside are not JSON */
export function readAny(typeName: string, reader: Reader, end: number, depth: number): MutableValue {
  let value: MutableValue = null;
  const list: MutableValue[] = [];
  const union = unionOf(typeName);
  readSmall(reader, end, (field, wireType) => {
    if (union !== "none") chargeValues(1);
    if (union === "none" && field === 1 && wireType === 2) value = parseJsonBytes(reader.bytes(), typeName);
    else if (union === "bool" && field === 1 && wireType === 0) value = reader.bool();
    else if (union !== "none" && field === (union === "bool" ? 2 : 1) && wireType === 2)
      value = readMessage(jsonSchemaProps, reader, reader.uint32() + reader.pos, depth + 1);
    else if (union === "array" && field === 2 && wireType === 2)
      list.push(readMessage(jsonSchemaProps, reader, reader.uint32() + reader.pos, depth + 1));
    else if (union === "strings" && field === 2 && wireType === 2) list.push(reader.string());
    else return false;
    return true;
  });
  return list.length > 0 ? list : value;
}

export function writeAny(typeName: string, writer: Writer, value: JsonValue): void {
  const union = unionOf(typeName);
  if (union === "none") {
    writer.uint32(fieldOfType(1, 2)).bytes(utf8(exactJson(value)));
    return;
  }
  if (union === "bool") writer.uint32(fieldOfType(1, 0)).bool(value !== false);
  if (Array.isArray(value)) {
    for (const item of value as readonly JsonValue[]) {
      if (typeof item === "string") writer.uint32(fieldOfType(2, 2)).string(item);
      else writeSchema(writer.uint32(fieldOfType(2, 2)), item);
    }
  } else if (typeof value === "object" && value !== null)
    writeSchema(writer.uint32(fieldOfType(union === "bool" ? 2 : 1, 2)), value);
}

function writeSchema(writer: Writer, value: JsonValue): void {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw new ProtobufError(`protobuf: ${exactJson(value)} is not a JSON schema`);
  writer.fork();
  writeMessage(jsonSchemaProps, writer, value as MutableObject);
  writer.ldelim();
}

/** Returns the alternative that a JSON schema union allows besides a single schema. */
function unionOf(typeName: string): "none" | "bool" | "array" | "strings" {
  if (typeName.endsWith(".JSONSchemaPropsOrBool")) return "bool";
  if (typeName.endsWith(".JSONSchemaPropsOrArray")) return "array";
  return typeName.endsWith(".JSONSchemaPropsOrStringArray") ? "strings" : "none";
}

function parseJsonBytes(bytes: Uint8Array, typeName: string): MutableValue {
  if (bytes.length === 0) return null;
  try {
    const text = utf8TextStrict(bytes);
    chargeValues(countValues(text));
    return parseUntrustedJson(text) as MutableValue;
  } catch (cause) {
    if (cause instanceof StatusError) throw cause;
    const short = typeName.slice(typeName.lastIndexOf(".") + 1);
    throw new ProtobufError(`protobuf: the bytes of a ${short} are not JSON: ${(cause as Error).message}`, { cause });
  }
}
