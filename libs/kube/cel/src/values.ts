// Run-time values. JavaScript types are used where possible: `bigint` is CEL's int, `number` is its double, and arrays
// are lists. Errors are values, because `false && <error>` is false.
import type { Quantity } from "@triarch/apimachinery";
import { charactersPerStep, step } from "./steps.ts";

export interface CelError {
  readonly kind: "error";
  /** For the errors that a caller treats differently. */
  readonly code?: "noOverload" | "noSuchKey" | "costLimit";
  readonly message: string;
}

export interface CelMap {
  readonly kind: "map";
  readonly size: number;
  get(key: CelValue): CelValue | undefined;
  keys(): readonly CelValue[];
  /** The operator `in`, for a map whose `get` has a default. */
  has?(key: CelValue): boolean;
}

/** An IP address as a number, with the prefix length of a range. */
export interface CelAddress<K extends "ip" | "cidr" = "ip" | "cidr"> {
  readonly kind: K;
  readonly family: 4 | 6;
  readonly value: bigint;
  readonly prefix: number;
}

export interface CelVersion {
  readonly kind: "semver";
  readonly numbers: readonly [bigint, bigint, bigint];
  readonly pre: readonly string[];
}

/** An opaque value that only has methods: an authorizer, a check or a decision. */
export interface CelReceiver {
  readonly kind: "receiver";
  readonly type: string;
  /** Calls a method. Returns `undefined` if there is no such method. */
  call(name: string, args: readonly CelValue[]): CelValue | undefined;
}

export type CelValue =
  | null
  | boolean
  | bigint
  | number
  | string
  | Uint8Array
  | readonly CelValue[]
  | CelMap
  | CelError
  | { readonly kind: "uint"; readonly value: bigint }
  | { readonly kind: "duration"; readonly nanos: bigint }
  /** Nanoseconds since the Unix epoch. */
  | { readonly kind: "timestamp"; readonly nanos: bigint }
  | { readonly kind: "type"; readonly name: string }
  /** `optional.none()` has no `value`. */
  | { readonly kind: "optional"; readonly value?: CelValue }
  | { readonly kind: "quantity"; readonly quantity: Quantity }
  | { readonly kind: "url"; readonly text: string }
  | { readonly kind: "format"; readonly name: string }
  | CelAddress<"ip">
  | CelAddress<"cidr">
  | CelVersion
  | CelReceiver;

export function failed(message: string, code?: CelError["code"]): CelError {
  return { kind: "error", message, ...(code && { code }) };
}

export const noOverload: CelError = failed("no such overload", "noOverload");

export function isError(value: CelValue | undefined): value is CelError {
  return isTagged(value, "error");
}

export function isList(value: CelValue | undefined): value is readonly CelValue[] {
  return Array.isArray(value);
}

export function isMap(value: CelValue | undefined): value is CelMap {
  return isTagged(value, "map");
}

type Tagged = Extract<CelValue, { readonly kind: string }>;

export function isTagged<K extends Tagged["kind"]>(
  value: CelValue | undefined,
  kind: K,
): value is Extract<Tagged, { readonly kind: K }> {
  return typeof value === "object" && value !== null && (value as Partial<Tagged>).kind === kind;
}

/** Returns the name that `type(x)` reports, which also identifies the kind of value. */
export function kindOf(value: CelValue | undefined): string {
  switch (typeof value) {
    case "boolean":
      return "bool";
    case "bigint":
      return "int";
    case "number":
      return "double";
    case "string":
      return "string";
    case "undefined":
      return "undefined";
    default:
      if (value === null) return "null_type";
      if (Array.isArray(value)) return "list";
      return value instanceof Uint8Array ? "bytes" : (value as Tagged).kind;
  }
}

const typeNames: Readonly<Record<string, string>> = {
  duration: "google.protobuf.Duration",
  timestamp: "google.protobuf.Timestamp",
  optional: "optional_type",
  quantity: "kubernetes.Quantity",
  url: "kubernetes.URL",
  semver: "kubernetes.Semver",
  format: "kubernetes.NamedFormat",
  ip: "net.IP",
  cidr: "net.CIDR",
};

export function typeNameOf(value: CelValue): string {
  if (isTagged(value, "receiver")) return value.type;
  const kind = kindOf(value);
  return typeNames[kind] ?? kind;
}

/** Returns the number of characters, bytes, items or entries, or 1 for other values. */
export function sizeOf(value: CelValue): number {
  if (typeof value === "string") {
    step(value.length / charactersPerStep);
    return characterCount(value);
  }
  if (isList(value) || value instanceof Uint8Array) return value.length;
  if (isMap(value)) return value.size;
  if (isTagged(value, "optional") && value.value !== undefined) return sizeOf(value.value);
  return 1;
}

/** Counts code points. */
export function characterCount(text: string): number {
  let count = text.length;
  for (let i = text.search(/[\ud800-\udbff]/); i >= 0 && i < text.length - 1; i++) {
    const unit = text.charCodeAt(i);
    if (unit >= 0xd800 && unit < 0xdc00) count--;
  }
  return count;
}

const stepsPerEntry = 4;

/**
 * A map built by an expression. Keys are booleans, strings and integers. Equal numbers of different types are the same
 * key.
 */
export class EntryMap implements CelMap {
  readonly kind = "map";
  readonly #entries = new Map<string, readonly [CelValue, CelValue]>();

  get size(): number {
    return this.#entries.size;
  }

  /** Only the map's builder may call this. Returns false if the key exists already or is not a valid key. */
  add(key: CelValue, value: CelValue): boolean {
    step(stepsPerEntry);
    const text = keyText(key);
    if (text === undefined || this.#entries.has(text)) return false;
    this.#entries.set(text, [key, value]);
    return true;
  }

  get(key: CelValue): CelValue | undefined {
    return this.#entries.get(keyText(key) ?? "")?.[1];
  }

  keys(): readonly CelValue[] {
    step(2 * this.#entries.size);
    return Array.from(this.#entries.values(), ([key]) => key);
  }
}

function keyText(key: CelValue): string | undefined {
  const plain = isTagged(key, "uint") ? key.value : key;
  if (typeof plain === "string") {
    step(1 + plain.length / charactersPerStep);
    return `s${plain}`;
  }
  if (typeof plain === "boolean" || typeof plain === "bigint") return String(plain);
  return typeof plain === "number" && Number.isInteger(plain) ? BigInt(plain).toString() : undefined;
}
