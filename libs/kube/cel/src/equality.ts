// Equality and ordering of values. Numbers compare across numeric types. Other values of different types are unequal.
import { compareQuantities } from "@triarch/apimachinery";
import { charactersPerStep, step } from "./steps.ts";
import { type CelValue, type CelVersion, isList, isMap, isTagged, kindOf } from "./values.ts";

/** How many bytes or code units a loop compares in the time of a step. */
const unitsPerStep = 10;

export function equalValues(left: CelValue, right: CelValue): boolean {
  step();
  if (typeof left === "string" && typeof right === "string") {
    if (left.length === right.length) step(left.length / charactersPerStep);
    return left === right;
  }
  if (left === right) return true;
  const numbers = numbersOf(left, right);
  if (numbers !== undefined) return numbers[0] === numbers[1];
  if (isList(left) && isList(right)) {
    return left.length === right.length && left.every((item, i) => equalValues(item, right[i] as CelValue));
  }
  if (isMap(left) && isMap(right)) {
    return left.size === right.size && left.keys().every((key) => sameAt(left.get(key), right.get(key)));
  }
  if (left instanceof Uint8Array && right instanceof Uint8Array) return compareBytes(left, right) === 0;
  if (isTagged(left, "optional") && isTagged(right, "optional")) {
    return left.value === right.value || sameAt(left.value, right.value);
  }
  if (isTagged(left, "type") && isTagged(right, "type")) return equalValues(left.name, right.name);
  if (isTagged(left, "url") && isTagged(right, "url")) return equalValues(left.text, right.text);
  if (isTagged(left, "format") && isTagged(right, "format")) return left.name === right.name;
  if ((isTagged(left, "ip") && isTagged(right, "ip")) || (isTagged(left, "cidr") && isTagged(right, "cidr"))) {
    return left.family === right.family && left.value === right.value && left.prefix === right.prefix;
  }
  return compareValues(left, right) === 0;
}

/**
 * Converts two numbers to one representation. As in Kubernetes, an integer compared with a double is rounded to a
 * double.
 */
function numbersOf(left: CelValue, right: CelValue): readonly [number | bigint, number | bigint] | undefined {
  const [a, b] = [numberOf(left), numberOf(right)];
  if (a === undefined || b === undefined) return undefined;
  return typeof a === typeof b ? [a, b] : [Number(a), Number(b)];
}

function sameAt(left: CelValue | undefined, right: CelValue | undefined): boolean {
  return left !== undefined && right !== undefined && equalValues(left, right);
}

function numberOf(value: CelValue): number | bigint | undefined {
  if (typeof value === "bigint" || typeof value === "number") return value;
  return isTagged(value, "uint") ? value.value : undefined;
}

/**
 * Returns a negative number, zero or a positive number, NaN if an operand is NaN, or `undefined` if the values are not
 * comparable.
 */
export function compareValues(left: CelValue, right: CelValue): number | undefined {
  step();
  const numbers = numbersOf(left, right);
  if (numbers !== undefined) {
    if (numbers[0] < numbers[1]) return -1;
    return numbers[0] > numbers[1] ? 1 : numbers[0] === numbers[1] ? 0 : Number.NaN;
  }
  if (kindOf(left) !== kindOf(right)) return undefined;
  if (typeof left === "string" && typeof right === "string") return compareTexts(left, right);
  if (typeof left === "boolean" && typeof right === "boolean") return Number(left) - Number(right);
  if (left instanceof Uint8Array && right instanceof Uint8Array) return compareBytes(left, right);
  if (isTagged(left, "duration") && isTagged(right, "duration")) return sign(left.nanos - right.nanos);
  if (isTagged(left, "timestamp") && isTagged(right, "timestamp")) return sign(left.nanos - right.nanos);
  if (isTagged(left, "quantity") && isTagged(right, "quantity")) {
    return compareQuantities(left.quantity, right.quantity);
  }
  return isTagged(left, "semver") && isTagged(right, "semver") ? compareVersions(left, right) : undefined;
}

function sign(value: bigint): number {
  return value < 0n ? -1 : value > 0n ? 1 : 0;
}

/** Compares by code point, as UTF-8 sorts. JavaScript's own order differs outside the Basic Multilingual Plane. */
function compareTexts(left: string, right: string): number {
  const length = Math.min(left.length, right.length);
  step(length / unitsPerStep);
  if (left === right) return 0;
  for (let i = 0; i < length; i++) {
    const [a, b] = [left.charCodeAt(i), right.charCodeAt(i)];
    if (a === b) continue;
    const isSurrogate = [a, b].map((unit) => unit >= 0xd800 && unit < 0xe000);
    if (isSurrogate[0] !== isSurrogate[1]) return isSurrogate[0] === true ? 1 : -1;
    return a - b;
  }
  return left.length - right.length;
}

function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const length = Math.min(left.length, right.length);
  step(length / unitsPerStep);
  for (let i = 0; i < length; i++) {
    const difference = (left[i] ?? 0) - (right[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/** semver.org, item 11: a pre-release sorts before its release, and numeric identifiers sort before others. */
function compareVersions(left: CelVersion, right: CelVersion): number {
  const byNumbers = left.numbers.map((part, i) => sign(part - (right.numbers[i] ?? 0n))).find((order) => order !== 0);
  if (byNumbers !== undefined) return byNumbers;
  if (left.pre.length === 0 || right.pre.length === 0) return right.pre.length - left.pre.length;
  for (let i = 0; i < Math.max(left.pre.length, right.pre.length); i++) {
    const [a, b] = [left.pre[i], right.pre[i]];
    if (a === undefined || b === undefined) return a === undefined ? -1 : 1;
    step(1 + a.length + b.length);
    if (a === b) continue;
    const isNumber = [a, b].map((part) => /^\d+$/.test(part));
    if (isNumber[0] !== isNumber[1]) return isNumber[0] === true ? -1 : 1;
    return isNumber[0] === true ? sign(BigInt(a) - BigInt(b)) : a < b ? -1 : 1;
  }
  return 0;
}
