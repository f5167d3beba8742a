// Encodes the v2 document as a message of gnostic's `openapi.v2` package, the only form that client-go accepts. Each
// message is a table from JSON names to field numbers. Extensions and free-form values are encoded as JSON, which is
// valid for gnostic's YAML fields.
import protobuf from "protobufjs/minimal.js";
import type { Writer } from "protobufjs/minimal.js";
import { exactJson, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import { concatBytes } from "@triarch/base";

type Write = (writer: Writer, number: number, value: JsonValue) => void;
type Fields = Readonly<Record<string, readonly [number: number, write: Write]>>;

const delimited = 2;

const text: Write = (writer, number, value) => {
  writer.uint32((number << 3) | delimited).string(typeof value === "string" ? value : exactJson(value));
};
const flag: Write = (writer, number, value) => {
  if (value === true) writer.uint32(number << 3).bool(true);
};
const texts: Write = (writer, number, value) => {
  for (const item of value as readonly string[]) text(writer, number, item);
};
/** `Any { yaml = 2 }` */
const any: Write = (writer, number, value) => nested(writer, number, () => text(writer, 2, exactJson(value)));

function nested(writer: Writer, number: number, body: () => void): void {
  writer.uint32((number << 3) | delimited).fork();
  body();
  writer.ldelim();
}

/** @param extensions the field number of `vendor_extension`, or 0 if the message has none */
function message(fields: () => Fields, extensions: number): Write {
  return (writer, number, value) =>
    nested(writer, number, () => write(writer, value as JsonObject, fields(), extensions));
}

function write(writer: Writer, object: JsonObject, fields: Fields, extensions: number): void {
  for (const [name, value] of Object.entries(object)) {
    if (value === undefined) continue;
    const field = fields[name];
    if (field !== undefined) field[1](writer, field[0], value);
    else if (name.startsWith("x-") && extensions > 0) named(any)(writer, extensions, { [name]: value });
  }
}

/** Writes entries `{ name = 1, value = 2 }` as one repeated field. */
function named(value: Write): Write {
  return (writer, number, object) => {
    for (const [name, member] of Object.entries(object as JsonObject)) {
      nested(writer, number, () => {
        text(writer, 1, name);
        if (member !== undefined) value(writer, 2, member);
      });
    }
  };
}

/** Writes a wrapper message whose field `inner` holds one alternative of a `oneof`, or the message's only list. */
const wrapped =
  (value: Write, inner = 1): Write =>
  (writer, number, content) =>
    nested(writer, number, () => value(writer, inner, content));

const each =
  (value: Write): Write =>
  (writer, number, list) => {
    for (const item of list as readonly JsonValue[]) value(writer, number, item);
  };

const schemaFields: Fields = {
  $ref: [1, text],
  format: [2, text],
  title: [3, text],
  description: [4, text],
  default: [5, any],
  required: [19, texts],
  enum: [20, each(any)],
  additionalProperties: [21, (writer, number, value) => wrapped(schema)(writer, number, value)],
  type: [22, wrapped(text)],
  items: [23, (writer, number, value) => wrapped(schema)(writer, number, value)],
  properties: [25, (writer, number, value) => wrapped(named(schema))(writer, number, value)],
};
const schema: Write = message(() => schemaFields, 31);

const bodyFields: Fields = {
  description: [1, text],
  name: [2, text],
  in: [3, text],
  required: [4, flag],
  schema: [5, schema],
};
const queryFields: Fields = {
  required: [1, flag],
  in: [2, text],
  description: [3, text],
  name: [4, text],
  type: [6, text],
  format: [7, text],
  uniqueItems: [18, flag],
};
const pathFields: Fields = {
  required: [1, flag],
  in: [2, text],
  description: [3, text],
  name: [4, text],
  type: [5, text],
  format: [6, text],
  uniqueItems: [17, flag],
};

/**
 * Writes ParametersItem.parameter, then Parameter.body_parameter or .non_body_parameter, then the query or path one.
 */
const parameter: Write = (writer, number, value) => {
  const { in: place } = value as JsonObject;
  const inner: Write =
    place === "body"
      ? wrapped(message(() => bodyFields, 6))
      : place === "query"
        ? wrapped(
            wrapped(
              message(() => queryFields, 23),
              3,
            ),
            2,
          )
        : wrapped(
            wrapped(
              message(() => pathFields, 22),
              4,
            ),
            2,
          );
  wrapped(inner)(writer, number, value);
};

const responseFields: Fields = { description: [1, text], schema: [2, wrapped(schema)] };
const operationFields: Fields = {
  tags: [1, texts],
  description: [3, text],
  operationId: [5, text],
  produces: [6, texts],
  consumes: [7, texts],
  parameters: [8, each(parameter)],
  responses: [9, wrapped(named(wrapped(message(() => responseFields, 5))))],
};
const operation: Write = message(() => operationFields, 13);
const pathItemFields: Fields = {
  get: [2, operation],
  put: [3, operation],
  post: [4, operation],
  delete: [5, operation],
  options: [6, operation],
  head: [7, operation],
  patch: [8, operation],
  parameters: [9, each(parameter)],
};
const infoFields: Fields = { title: [1, text], version: [2, text], description: [3, text] };
const documentFields: Fields = { swagger: [1, text], info: [2, message(() => infoFields, 7)] };

function encoded(body: (writer: Writer) => void): Uint8Array {
  const writer = protobuf.Writer.create();
  body(writer);
  return writer.finish();
}

/** The pieces of a field whose content is `parts`, to be concatenated. It copies none of them. */
function fieldParts(number: number, parts: readonly Uint8Array[]): readonly Uint8Array[] {
  const sizeBytes = parts.reduce((sum, part) => sum + part.length, 0);
  return [encoded((writer) => writer.uint32((number << 3) | delimited).uint32(sizeBytes)), ...parts];
}

/** The pieces of one entry of `Properties` or of `Definitions`. */
export function namedSchemaParts(name: string, schemaBytes: Uint8Array): readonly Uint8Array[] {
  const head = encoded((writer) => {
    text(writer, 1, name);
    writer.uint32((2 << 3) | delimited).uint32(schemaBytes.length);
  });
  return fieldParts(1, [head, schemaBytes]);
}

/** The nested schemas of a node. */
export interface EncodedChildren {
  /** From `namedSchemaParts`. */
  readonly propertyParts: readonly Uint8Array[];
  /** These are from `schemaMessage`. */
  readonly items: Uint8Array | undefined;
  readonly additionalProperties: Uint8Array | undefined;
}

/**
 * Encodes a `Schema` message.
 *
 * @param children the encoded fields that were removed from `node`
 */
export function schemaMessage(node: JsonObject, children?: EncodedChildren): Uint8Array {
  const own = encoded((writer) => write(writer, node, schemaFields, 31));
  const { propertyParts = [], items, additionalProperties } = children ?? {};
  if (propertyParts.length === 0 && items === undefined && additionalProperties === undefined) return own;
  return concatBytes([
    own,
    ...(additionalProperties === undefined ? [] : fieldParts(21, fieldParts(1, [additionalProperties]))),
    ...(items === undefined ? [] : fieldParts(23, fieldParts(1, [items]))),
    ...(propertyParts.length === 0 ? [] : fieldParts(25, propertyParts)),
  ]);
}

/** One entry of `Definitions`. */
export function definitionEntryMessage(name: string, schemaBytes: Uint8Array): Uint8Array {
  return concatBytes(namedSchemaParts(name, schemaBytes));
}

/** One entry of `Paths`. */
export function pathEntryMessage(path: string, item: JsonObject): Uint8Array {
  return encoded((writer) => named(message(() => pathItemFields, 10))(writer, 2, { [path]: item }));
}

/** The pieces of a `Document`, to be concatenated. It copies no entry. */
export function documentMessageParts(
  head: JsonObject,
  entries: { readonly paths: readonly Uint8Array[]; readonly definitions: readonly Uint8Array[] },
): readonly Uint8Array[] {
  return [
    encoded((writer) => write(writer, head, documentFields, 16)),
    ...fieldParts(8, entries.paths),
    ...fieldParts(9, entries.definitions),
  ];
}
