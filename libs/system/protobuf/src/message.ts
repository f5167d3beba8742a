/**
 * Messages from a table of fields: one definition gives the TypeScript type, the encoder and the decoder.
 *
 * `encode` writes fields in ascending number and leaves zero values out, so equal messages have equal bytes, the same
 * that Go writes. `decode` skips unknown fields, takes the last of repeated single fields, and checks every length.
 */
import type { BytePool } from "@triarch/base";
import protobuf from "protobufjs/minimal.js";
import type { Reader, Writer } from "protobufjs/minimal.js";
import { compileMessage, type CompiledMessage } from "./compile.ts";
import { DecodeError } from "./decode-error.ts";
import type { Field } from "./fields.ts";
import type { JsonValue } from "./json.ts";
import { countMessage } from "./message-limit.ts";

/** Decoding rejects messages nested deeper than this. Only nested transactions can reach it. */
export const nestingDepthMax = 100;

export interface MessageType<T, Init> {
  readonly name: string;
  /** Fills in what `init` leaves out with zero values. */
  create(init?: Init): T;
  /** @param pool allocates the result; without a pool, the result has its own buffer */
  encode(value: Init, pool?: BytePool): Uint8Array;
  /**
   * Byte fields of the result are views of `bytes`.
   * @throws DecodeError if `bytes` is not a valid message of this type
   */
  decode(bytes: Uint8Array): T;
  /** As proto3's JSON, with the field names of the .proto files; zero values are left out. */
  toJson(value: Init): JsonValue;
  /**
   * Accepts each field by its JSON name or its TypeScript name, and ignores unknown fields.
   * @throws DecodeError if `json` is not a valid message of this type
   */
  fromJson(json: unknown): T;
  /** Used by enclosing messages: writes the body without a length prefix. */
  write(writer: Writer, value: Init): void;
  /** Used by enclosing messages: reads a body of `length` bytes at the reader's position. */
  read(reader: Reader, length: number, depth: number): T;
}

type Fields = Readonly<Record<string, Field<never, never>>>;
type ValueOf<F> = { readonly [K in keyof F]: F[K] extends Field<infer T, infer _Init> ? T : never };
type InitOf<F> = { readonly [K in keyof F]?: (F[K] extends Field<infer _T, infer Init> ? Init : never) | undefined };

/** The type of a message, as decoded: every field present. */
export type Value<M> = M extends MessageType<infer T, infer _Init> ? T : never;
/** The type accepted for encoding, in which any field may be omitted. */
export type Init<M> = M extends MessageType<infer _T, infer I> ? I : never;

interface AnyField {
  readonly key: string;
  readonly field: Field<unknown, unknown>;
  readonly jsonName: string;
}

export function defineMessage<const F extends { readonly [K in keyof F]: Pick<Field<never, never>, "number"> }>(
  name: string,
  fields: F,
  options: { readonly jsonNames?: { readonly [K in keyof F]?: string } } = {},
): MessageType<ValueOf<F>, InitOf<F>> {
  const jsonNames = (options.jsonNames ?? {}) as Readonly<Record<string, string | undefined>>;
  const ordered: AnyField[] = Object.entries(fields as unknown as Fields)
    .map(([key, field]) => ({ key, field, jsonName: jsonNames[key] ?? snakeCase(key) }))
    .sort((left, right) => left.field.number - right.field.number);
  // A program defines every message of an API, and uses few of them.
  let compiled: CompiledMessage | undefined;
  const functions = (): CompiledMessage => (compiled ??= compileMessage(ordered));

  function read(reader: Reader, length: number, depth: number): Record<string, unknown> {
    if (depth > nestingDepthMax) throw new RangeError(`nested deeper than ${nestingDepthMax} messages`);
    const end = reader.pos + length;
    if (end > reader.len) throw new RangeError(`length ${length} at offset ${reader.pos} runs past the end`);
    countMessage();
    const { zero, fill } = functions();
    const value = zero();
    fill(value, reader, end, depth);
    if (reader.pos !== end) throw new RangeError(`a field runs past the end of its message at offset ${end}`);
    return value;
  }

  function toJson(value: Readonly<Record<string, unknown>>): JsonValue {
    const json: Record<string, JsonValue> = {};
    for (const { key, field, jsonName } of ordered) {
      const form = value[key] === undefined ? undefined : field.toJson(value[key]);
      if (form !== undefined) json[jsonName] = form;
    }
    return json;
  }

  function fromJson(json: unknown): Record<string, unknown> {
    if (typeof json !== "object" || json === null || Array.isArray(json))
      throw new DecodeError(`not a ${name}: no object`);
    const given = json as Readonly<Record<string, unknown>>;
    countMessage();
    const value = functions().zero();
    for (const { key, field, jsonName } of ordered) {
      const form = given[jsonName] ?? given[key];
      if (form === undefined || form === null) continue;
      try {
        value[key] = field.fromJson(form);
      } catch (error) {
        throw new DecodeError(`${jsonName}: ${error instanceof Error ? error.message : String(error)}`, {
          cause: error,
        });
      }
    }
    return value;
  }

  const type = {
    name,
    toJson,
    fromJson,
    create: (init: Readonly<Record<string, unknown>> = {}) => functions().create(init),
    write: (writer: Writer, value: Readonly<Record<string, unknown>>) => functions().write(writer, value),
    read,
    encode: (value: Readonly<Record<string, unknown>>, pool?: BytePool): Uint8Array => {
      const writer = sharedWriter();
      functions().write(writer, value);
      return writer.finishInto(pool?.take(writer.pos) ?? new Uint8Array(writer.pos));
    },
    decode: (bytes: Uint8Array): Record<string, unknown> => {
      try {
        return read(new protobuf.Reader(plainBytes(bytes)), bytes.length, 0);
      } catch (error) {
        throw new DecodeError(`not a ${name}: ${error instanceof Error ? error.message : String(error)}`, {
          cause: error,
        });
      }
    },
  };
  return type as unknown as MessageType<ValueOf<F>, InitOf<F>>;
}

/** `defineMessage` for a message whose name no error needs. It may list only the fields that its user needs. */
export function message<const F extends { readonly [K in keyof F]: Pick<Field<never, never>, "number"> }>(
  fields: F,
): MessageType<ValueOf<F>, InitOf<F>> {
  return defineMessage("message", fields);
}

/** One field with its tag, for a message that is assembled without a table. */
export function encodeField<I>(field: Field<unknown, I>, value: I): Uint8Array {
  const writer = sharedWriter();
  field.write(writer, value);
  return writer.finishInto(new Uint8Array(writer.pos));
}

/** A writer whose buffer grew past this is not kept for the next message. */
const keptWriterBytesMax = 1024 * 1024;
let keptWriter = new protobuf.Writer();

/** All messages share one writer, which is safe because encoding is synchronous and returns a copy. */
function sharedWriter(): Writer {
  if (keptWriter.buf.length > keptWriterBytesMax) keptWriter = new protobuf.Writer();
  keptWriter.pos = 0;
  keptWriter.states = null;
  return keptWriter;
}

function snakeCase(key: string): string {
  return key.replaceAll(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`);
}

/** With a subclass such as Node's Buffer, every bytes field would be of that class, whose `slice` does not copy. */
function plainBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.constructor === Uint8Array) return bytes;
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
