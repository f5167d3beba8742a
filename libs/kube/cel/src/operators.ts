// Operators and conversions. The run-time types select the overload, and the result is `no such overload` if none
// matches.
// Source: cel-spec, langdef.md, "Functions and operators". The error messages match cel-go.
import { doubleText, quantityText } from "@triarch/apimachinery";
import { addressText } from "./addresses.ts";
import { compareValues, equalValues } from "./equality.ts";
import {
  duration,
  durationText,
  floorDivide,
  parseDuration,
  parseTimestamp,
  timestamp,
  timestampText,
} from "./times.ts";
import {
  type CelValue,
  EntryMap,
  failed,
  isList,
  isMap,
  isTagged,
  kindOf,
  noOverload,
  sizeOf,
  typeNameOf,
} from "./values.ts";

/** A method's receiver is the first argument. No argument is an error value. */
export type CelFunction = (...args: readonly CelValue[]) => CelValue;
export type FunctionTable = Readonly<Record<string, CelFunction>>;

/** The maximum length of a list that an expression builds. */
export const listItemsMax = 1_000_000;
const intMax = 2n ** 63n;
const uintMax = 2n ** 64n;

function int(value: bigint): CelValue {
  return value >= intMax || value < -intMax ? failed("integer overflow") : value;
}

function uint(value: bigint): CelValue {
  return value >= uintMax || value < 0n ? failed("unsigned integer overflow") : { kind: "uint", value };
}

type Count = (left: bigint, right: bigint) => bigint;
type Measure = (left: number, right: number) => number;

/** Applies an operator to two numbers of the same type. Returns `undefined` for other operands. */
function numeric(left: CelValue, right: CelValue, count: Count, measure?: Measure): CelValue | undefined {
  if (typeof left === "bigint" && typeof right === "bigint") return int(count(left, right));
  if (isTagged(left, "uint") && isTagged(right, "uint")) return uint(count(left.value, right.value));
  const isMeasured = measure !== undefined && typeof left === "number" && typeof right === "number";
  return isMeasured ? measure(left, right) : undefined;
}

function add(left: CelValue = null, right: CelValue = null): CelValue {
  const sum = numeric(
    left,
    right,
    (a, b) => a + b,
    (a, b) => a + b,
  );
  if (sum !== undefined) return sum;
  if (typeof left === "string" && typeof right === "string") return left + right;
  if (isList(left) && isList(right)) {
    return left.length + right.length > listItemsMax ? failed("list is too long") : [...left, ...right];
  }
  if (left instanceof Uint8Array && right instanceof Uint8Array) {
    const both = new Uint8Array(left.length + right.length);
    both.set(left);
    both.set(right, left.length);
    return both;
  }
  if (isTagged(left, "duration")) {
    if (isTagged(right, "duration")) return duration(left.nanos + right.nanos);
    if (isTagged(right, "timestamp")) return timestamp(left.nanos + right.nanos);
  }
  return isTagged(left, "timestamp") && isTagged(right, "duration") ? timestamp(left.nanos + right.nanos) : noOverload;
}

function subtract(left: CelValue = null, right: CelValue = null): CelValue {
  const difference = numeric(
    left,
    right,
    (a, b) => a - b,
    (a, b) => a - b,
  );
  if (difference !== undefined) return difference;
  if (isTagged(left, "duration") && isTagged(right, "duration")) return duration(left.nanos - right.nanos);
  if (!isTagged(left, "timestamp")) return noOverload;
  if (isTagged(right, "timestamp")) return duration(left.nanos - right.nanos);
  return isTagged(right, "duration") ? timestamp(left.nanos - right.nanos) : noOverload;
}

function isZero(value: CelValue): boolean {
  return value === 0n || (isTagged(value, "uint") && value.value === 0n);
}

function divide(left: CelValue = null, right: CelValue = null): CelValue {
  if (isZero(right) && kindOf(left) === kindOf(right)) return failed("division by zero");
  return (
    numeric(
      left,
      right,
      (a, b) => a / b,
      (a, b) => a / b,
    ) ?? noOverload
  );
}

function modulo(left: CelValue = null, right: CelValue = null): CelValue {
  if (isZero(right) && kindOf(left) === kindOf(right)) return failed("modulus by zero");
  return numeric(left, right, (a, b) => a % b) ?? noOverload;
}

function compared(holds: (order: number) => boolean): CelFunction {
  return (left = null, right = null) => {
    const order = compareValues(left, right);
    return order === undefined || isLibraryValue(left) ? noOverload : holds(order);
  };
}

function isLibraryValue(value: CelValue): boolean {
  return isTagged(value, "quantity") || isTagged(value, "semver");
}

function contained(item: CelValue = null, whole: CelValue = null): CelValue {
  if (isList(whole)) return whole.some((candidate) => equalValues(candidate, item));
  return isMap(whole) ? (whole.has?.(item) ?? whole.get(item) !== undefined) : noOverload;
}

/** Implements `a[i]`, and `a.b` where `b` is not an identifier. */
function itemAt(whole: CelValue = null, key: CelValue = null): CelValue {
  if (isTagged(whole, "optional")) {
    return whole.value === undefined ? whole : optionalItem(whole.value, key);
  }
  if (isList(whole)) {
    const index = typeof key === "bigint" ? Number(key) : isTagged(key, "uint") ? Number(key.value) : key;
    if (typeof index !== "number" || !Number.isInteger(index)) return failed(`unsupported index type: ${kindOf(key)}`);
    return whole[index] ?? (index in whole ? null : failed(`index out of bounds: ${index}`));
  }
  const found = isMap(whole) ? whole.get(key) : undefined;
  return found === undefined ? failed(`no such key: ${shownKey(key)}`, "noSuchKey") : found;
}

/** Implements `a[?i]`, which returns an empty optional if the item is missing. */
export function optionalItem(whole: CelValue = null, key: CelValue = null): CelValue {
  const inner = isTagged(whole, "optional") ? whole.value : whole;
  const found = isList(inner) ? (typeof key === "bigint" ? inner[Number(key)] : undefined) : undefined;
  const value = isMap(inner) ? inner.get(key) : found;
  return value === undefined ? { kind: "optional" } : { kind: "optional", value };
}

function shownKey(key: CelValue): string {
  const text = toText(key);
  return typeof text === "string" ? text : kindOf(key);
}

function toInt(value: CelValue = null): CelValue {
  if (typeof value === "bigint") return value;
  if (typeof value === "number") {
    return Number.isFinite(value) && Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : failed("integer overflow");
  }
  if (typeof value === "string") {
    return /^[+-]?\d+$/.test(value)
      ? int(BigInt(value.replace("+", "")))
      : failed(`strconv.ParseInt: parsing ${JSON.stringify(value)}: invalid syntax`);
  }
  if (isTagged(value, "uint")) return int(value.value);
  if (isTagged(value, "timestamp")) return floorDivide(value.nanos, 1_000_000_000n);
  return isTagged(value, "duration") ? value.nanos : noOverload;
}

function toUint(value: CelValue = null): CelValue {
  if (isTagged(value, "uint")) return value;
  if (typeof value === "bigint") return uint(value);
  if (typeof value === "number") {
    const isWithin = value >= 0 && value < 2 ** 64;
    return isWithin ? uint(BigInt(Math.trunc(value))) : failed("unsigned integer overflow");
  }
  if (typeof value !== "string") return noOverload;
  return /^\d+$/.test(value)
    ? uint(BigInt(value))
    : failed(`strconv.ParseUint: parsing ${JSON.stringify(value)}: invalid syntax`);
}

function toDouble(value: CelValue = null): CelValue {
  if (typeof value === "number") return value;
  if (typeof value === "bigint") return Number(value);
  if (isTagged(value, "uint")) return Number(value.value);
  if (typeof value !== "string") return noOverload;
  const number = /^[+-]?inf(?:inity)?$/i.test(value) ? (value.startsWith("-") ? -Infinity : Infinity) : Number(value);
  const isNumber = value.trim() === value && value !== "" && (!Number.isNaN(number) || /^nan$/i.test(value));
  return isNumber ? number : failed(`strconv.ParseFloat: parsing ${JSON.stringify(value)}: invalid syntax`);
}

export function toText(value: CelValue = null): CelValue {
  if (typeof value === "string") return value;
  if (typeof value === "boolean" || typeof value === "bigint") return String(value);
  if (typeof value === "number") return doubleText(value);
  if (value instanceof Uint8Array) {
    try {
      return new TextDecoder("utf-8", { fatal: true }).decode(value);
    } catch {
      return failed("invalid UTF-8 in bytes, cannot convert to string");
    }
  }
  if (isTagged(value, "uint")) return String(value.value);
  if (isTagged(value, "duration")) return durationText(value.nanos);
  if (isTagged(value, "timestamp")) return timestampText(value.nanos);
  if (isTagged(value, "ip") || isTagged(value, "cidr")) return addressText(value);
  return isTagged(value, "quantity") ? quantityText(value.quantity) : noOverload;
}

function toBool(value: CelValue = null): CelValue {
  if (typeof value === "boolean") return value;
  if (typeof value !== "string") return noOverload;
  if (/^(?:1|t|T|TRUE|true|True)$/.test(value)) return true;
  if (/^(?:0|f|F|FALSE|false|False)$/.test(value)) return false;
  return failed(`strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`);
}

function toTimestamp(value: CelValue = null): CelValue {
  if (isTagged(value, "timestamp")) return value;
  if (typeof value === "bigint") return timestamp(value * 1_000_000_000n);
  if (typeof value !== "string") return noOverload;
  const parsed = value.includes("T") ? parseTimestamp(value) : undefined;
  return parsed === undefined ? failed(`parsing time ${JSON.stringify(value)}: cannot parse`) : timestamp(parsed.nanos);
}

function toDuration(value: CelValue = null): CelValue {
  if (isTagged(value, "duration")) return value;
  if (typeof value === "bigint") return duration(value * 1_000_000_000n);
  if (typeof value !== "string") return noOverload;
  return parseDuration(value) ?? failed(`time: invalid duration ${JSON.stringify(value)}`);
}

function inserted(map: CelValue = null, ...entry: readonly CelValue[]): CelValue {
  if (!isMap(map)) return noOverload;
  const made = new EntryMap();
  for (const key of map.keys()) made.add(key, map.get(key) ?? null);
  return insertInto(made, entry);
}

/** Inserts a key and value, or all entries of a map, into `map`. The caller must own `map` exclusively. */
export function insertInto(map: EntryMap, [first = null, value]: readonly CelValue[]): CelValue {
  const keys = value === undefined && isMap(first) ? first.keys() : [first];
  for (const key of keys) {
    const entryValue = value === undefined && isMap(first) ? first.get(key) : value;
    if (!map.add(key, entryValue ?? null)) return failed(`insert failed: key ${shownKey(key)} already exists`);
  }
  return map;
}

export const operators: FunctionTable = {
  "_+_": add,
  "_-_": subtract,
  "_*_": (left = null, right = null) =>
    numeric(
      left,
      right,
      (a, b) => a * b,
      (a, b) => a * b,
    ) ?? noOverload,
  "_/_": divide,
  "_%_": modulo,
  "-_": (value = null) => (typeof value === "number" ? -value : typeof value === "bigint" ? int(-value) : noOverload),
  "!_": (value = null) => (typeof value === "boolean" ? !value : noOverload),
  "_==_": (left = null, right = null) => equalValues(left, right),
  "_!=_": (left = null, right = null) => !equalValues(left, right),
  "_<_": compared((order) => order < 0),
  "_<=_": compared((order) => order <= 0),
  "_>_": compared((order) => order > 0),
  "_>=_": compared((order) => order >= 0),
  "@in": contained,
  "_[_]": itemAt,
  "_[?_]": optionalItem,
  "cel.@mapInsert": inserted,
  size: (value = null) =>
    typeof value === "string" || value instanceof Uint8Array || isList(value) || isMap(value)
      ? BigInt(sizeOf(value))
      : noOverload,
  type: (value = null) => ({ kind: "type", name: typeNameOf(value) }),
  dyn: (value = null) => value,
  int: toInt,
  uint: toUint,
  double: toDouble,
  string: toText,
  bool: toBool,
  bytes: (value = null) =>
    typeof value === "string" ? new TextEncoder().encode(value) : value instanceof Uint8Array ? value : noOverload,
  timestamp: toTimestamp,
  duration: toDuration,
};
