/**
 * The field kinds of a message. A field is its number plus closures that read and write it. `T` is the decoded type,
 * and `Init` is the type accepted for encoding, in which nested messages may omit fields.
 *
 * As in proto3, zero scalars, missing messages and empty lists are not written. `optional*` fields are members of a
 * oneof: they are written even when zero, and are `undefined` when absent.
 */
import { emptyBytes } from "@triarch/base";
import type { Reader, Writer } from "protobufjs/minimal.js";
import { DecodeError } from "./decode-error.ts";
import * as wide from "./integers.ts";
import * as json from "./json.ts";
import { message, type MessageType } from "./message.ts";

const wireVarint = 0;
const wireBytes = 2;

export interface Field<T, Init = T> {
  readonly number: number;
  /** The wire types accepted when reading. The first is the one written. */
  readonly wireTypes: readonly number[];
  readonly zero: T;
  /** Writes tag and value, or nothing when the value is zero. */
  write(writer: Writer, value: Init): void;
  /** @param previous the field's current value, to which a repeated field appends */
  read(reader: Reader, previous: T, wireType: number, depth: number): T;
  complete(init: Init): T;
  /** @returns undefined if the field is omitted */
  toJson(value: Init): json.JsonValue | undefined;
  /** @throws DecodeError */
  fromJson(json: unknown): T;
}

interface ScalarKind<T> extends json.JsonForm<T> {
  readonly wireType: number;
  readonly zero: T;
  isZero(value: T): boolean;
  write(writer: Writer, value: T): void;
  read(reader: Reader): T;
}

const identity = <T>(value: T): T => value;

function scalar<T>(number: number, kind: ScalarKind<T>): Field<T> {
  const tag = (number << 3) | kind.wireType;
  return {
    number,
    wireTypes: [kind.wireType],
    zero: kind.zero,
    write: (writer, value) => {
      if (!kind.isZero(value)) kind.write(writer.uint32(tag), value);
    },
    read: (reader) => kind.read(reader),
    complete: identity,
    toJson: (value) => (kind.isZero(value) ? undefined : kind.toJson(value)),
    fromJson: kind.fromJson,
  };
}

function optionalScalar<T>(number: number, kind: ScalarKind<T>): Field<T | undefined> {
  const tag = (number << 3) | kind.wireType;
  return {
    number,
    wireTypes: [kind.wireType],
    zero: undefined,
    write: (writer, value) => {
      if (value !== undefined) kind.write(writer.uint32(tag), value);
    },
    read: (reader) => kind.read(reader),
    complete: identity,
    toJson: (value) => (value === undefined ? undefined : kind.toJson(value)),
    fromJson: kind.fromJson,
  };
}

const isFalsy = (value: unknown): boolean => !value;
const varint = <T>(
  zero: T,
  form: json.JsonForm<T>,
  write: ScalarKind<T>["write"],
  read: ScalarKind<T>["read"],
): ScalarKind<T> => ({
  ...form,
  wireType: wireVarint,
  zero,
  isZero: isFalsy,
  write,
  read,
});

const int64Kind = varint(0, json.integerJson, wide.writeInt64, wide.readInt64);
const uint64Kind = varint(0, json.integerJson, wide.writeUint64, wide.readUint64);
const integerKind = varint(0, json.integerJson, (writer, value: number) => void writer.int64(value), wide.readRounded);
const idKind = varint(
  0n,
  json.bigIntegerJson((value) => BigInt.asUintN(64, value)),
  wide.writeBigUint64,
  wide.readBigUint64,
);
const leaseIdKind = varint(
  0n,
  json.bigIntegerJson((value) => BigInt.asIntN(64, value)),
  wide.writeBigInt64,
  wide.readBigInt64,
);
const uint32Kind = varint<number>(
  0,
  json.smallIntegerJson,
  (writer, value) => void writer.uint32(value),
  (reader) => reader.uint32(),
);
const enumKind = (names: readonly string[]): ScalarKind<number> =>
  varint<number>(
    0,
    json.enumerationJson(names),
    (writer, value) => void writer.int32(value),
    (reader) => reader.int32(),
  );
const boolKind = varint<boolean>(
  false,
  json.boolJson,
  (writer, value) => void writer.bool(value),
  (reader) => reader.bool(),
);
const bytesKind: ScalarKind<Uint8Array> = {
  ...json.bytesJson,
  wireType: wireBytes,
  zero: emptyBytes,
  isZero: (value) => value.length === 0,
  write: (writer, value) => void writer.bytes(value),
  read: (reader) => reader.bytes(),
};
const stringKind: ScalarKind<string> = {
  ...json.stringJson,
  wireType: wireBytes,
  zero: "",
  isZero: isFalsy,
  write: (writer, value) => void writer.string(value),
  read: (reader) => reader.string(),
};

/** An int64 used as a number: revisions, versions, limits and sizes. */
export const int64 = (number: number): Field<number> => scalar(number, int64Kind);
/** A uint64 used as a number: indexes and terms. */
export const uint64 = (number: number): Field<number> => scalar(number, uint64Kind);
/** Any integer or enum. Beyond 2^53 it is rounded, which for a time in nanoseconds is by less than a microsecond. */
export const integer = (number: number): Field<number> => scalar(number, integerKind);
/** A uint64 used as an identifier: clusters, members and requests. */
export const id = (number: number): Field<bigint> => scalar(number, idKind);
/** An int64 used as an identifier: leases. */
export const leaseId = (number: number): Field<bigint> => scalar(number, leaseIdKind);
export const uint32 = (number: number): Field<number> => scalar(number, uint32Kind);
/**
 * An open enumeration, which preserves unknown values.
 * @param names the JSON names, indexed by value
 */
export const enumeration = (number: number, names: readonly string[] = []): Field<number> =>
  scalar(number, enumKind(names));
export const boolean = (number: number): Field<boolean> => scalar(number, boolKind);
/** The decoded value is a view of the input, not a copy. */
export const bytes = (number: number): Field<Uint8Array> => scalar(number, bytesKind);
export const string = (number: number): Field<string> => scalar(number, stringKind);

export const optionalInt64 = (number: number): Field<number | undefined> => optionalScalar(number, int64Kind);
export const optionalInteger = (number: number): Field<number | undefined> => optionalScalar(number, integerKind);
export const optionalLeaseId = (number: number): Field<bigint | undefined> => optionalScalar(number, leaseIdKind);
export const optionalBytes = (number: number): Field<Uint8Array | undefined> => optionalScalar(number, bytesKind);

/** A message that contains itself needs the thunk. */
type TypeOrThunk<T, Init> = MessageType<T, Init> | (() => MessageType<T, Init>);

function thunkOf<T, Init>(type: TypeOrThunk<T, Init>): () => MessageType<T, Init> {
  return typeof type === "function" ? type : () => type;
}

export function nested<T, Init>(number: number, given: TypeOrThunk<T, Init>): Field<T | undefined, Init | undefined> {
  const type = thunkOf(given);
  const tag = (number << 3) | wireBytes;
  return {
    number,
    wireTypes: [wireBytes],
    zero: undefined,
    write: (writer, value) => {
      if (value === undefined) return;
      writer.uint32(tag).fork();
      type().write(writer, value);
      writer.ldelim();
    },
    read: (reader, _previous, _wireType, depth) => type().read(reader, reader.uint32(), depth + 1),
    complete: (init) => (init === undefined ? undefined : type().create(init)),
    toJson: (value) => (value === undefined ? undefined : type().toJson(value)),
    fromJson: (form) => type().fromJson(form),
  };
}

export function list<T, Init>(number: number, given: TypeOrThunk<T, Init>): Field<readonly T[], readonly Init[]> {
  const type = thunkOf(given);
  const tag = (number << 3) | wireBytes;
  return {
    ...listShape<T, Init>(number, wireBytes),
    write: (writer, values) => {
      for (const value of values) {
        writer.uint32(tag).fork();
        type().write(writer, value);
        writer.ldelim();
      }
    },
    read: (reader, previous, _wireType, depth) => append(previous, type().read(reader, reader.uint32(), depth + 1)),
    complete: (inits) => inits.map((init) => type().create(init)),
    toJson: (values) => (values.length === 0 ? undefined : values.map((value) => type().toJson(value))),
    fromJson: (form) => listOf(form).map((item) => type().fromJson(item)),
  };
}

function repeatedScalar<T>(number: number, kind: ScalarKind<T>): Field<readonly T[]> {
  const tag = (number << 3) | kind.wireType;
  return {
    ...listShape<T, T>(number, kind.wireType),
    write: (writer, values) => {
      for (const value of values) kind.write(writer.uint32(tag), value);
    },
    read: (reader, previous) => append(previous, kind.read(reader)),
    complete: identity,
    toJson: (values) => (values.length === 0 ? undefined : values.map((value) => kind.toJson(value))),
    fromJson: (form) => listOf(form).map((item) => kind.fromJson(item)),
  };
}

export const bytesList = (number: number): Field<readonly Uint8Array[]> => repeatedScalar(number, bytesKind);
export const strings = (number: number): Field<readonly string[]> => repeatedScalar(number, stringKind);

export const integers = (number: number): Field<readonly number[]> => packed(number, integerKind);
export const repeatedEnumeration = (number: number, names: readonly string[] = []): Field<readonly number[]> =>
  packed(number, enumKind(names));

/** proto3 writes repeated numbers packed and must read both forms. */
function packed(number: number, kind: ScalarKind<number>): Field<readonly number[]> {
  return {
    ...repeatedScalar(number, kind),
    wireTypes: [wireBytes, wireVarint],
    write: (writer, values) => {
      if (values.length === 0) return;
      writer.uint32((number << 3) | wireBytes).fork();
      for (const value of values) kind.write(writer, value);
      writer.ldelim();
    },
    read: (reader, previous, wireType) => {
      if (wireType === wireVarint) return append(previous, kind.read(reader));
      const end = reader.uint32() + reader.pos;
      let values = previous;
      while (reader.pos < end) values = append(values, kind.read(reader));
      return values;
    },
  };
}

type StringMap = Readonly<Record<string, string>>;

/** Decoded maps have no prototype, so a key such as `__proto__` is an ordinary one. */
const emptyMap = Object.freeze(Object.create(null) as StringMap);
const mapEntry = message({ key: string(1), value: string(2) });

export function stringMap(number: number): Field<StringMap> {
  const entries = list(number, mapEntry);
  return {
    number,
    wireTypes: [wireBytes],
    zero: emptyMap,
    write: (writer, map) =>
      entries.write(
        writer,
        Object.entries(map).map(([key, value]) => ({ key, value })),
      ),
    read: (reader, previous, _wireType, depth) => {
      const { key, value } = mapEntry.read(reader, reader.uint32(), depth + 1);
      const map = (previous === emptyMap ? Object.create(null) : previous) as Record<string, string>;
      map[key] = value;
      return map;
    },
    complete: identity,
    toJson: (map) => (Object.keys(map).length === 0 ? undefined : map),
    fromJson: (form) =>
      Object.fromEntries(Object.entries(form as object).map(([key, value]) => [key, stringKind.fromJson(value)])),
  };
}

function listShape<T, Init>(
  number: number,
  wireType: number,
): Pick<Field<readonly T[], readonly Init[]>, "number" | "wireTypes" | "zero"> {
  return { number, wireTypes: [wireType], zero: emptyList };
}

function listOf(form: unknown): readonly unknown[] {
  if (Array.isArray(form)) return form;
  throw new DecodeError(`not a list: ${JSON.stringify(form)}`);
}

const emptyList: readonly never[] = Object.freeze([]);

/** The list being read belongs to the reader until it is done, so it grows in place after the first element. */
function append<T>(previous: readonly T[], value: T): readonly T[] {
  if (previous === emptyList) return [value];
  (previous as T[]).push(value);
  return previous;
}
