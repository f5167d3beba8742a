// The schema information that the JSON-to-protobuf transcoder needs for a type, in flat arrays for speed. A field's
// rank is its position in the message. Each plan is built once per type.
import { assert, concatBytes, utf8 } from "@triarch/base";
import protobuf from "protobufjs/minimal.js";
import type { FieldSchema, ScalarKind, ValueSchema } from "../../schema/type-schema.ts";
import { fieldSchema } from "../../schema/type-table.ts";
import { isSchemaUnion } from "../../structure/plain-reader.ts";
import { fieldWriter, tagOf, type WriteField, wireTypeOf } from "../encoder.ts";
import { wireBytes } from "../wire.ts";

/** How a JSON value is transcoded. `other` covers rare types, which go through their parsed JavaScript value. */
export const valueForms = {
  other: 0,
  text: 1,
  object: 2,
  truth: 3,
  integer: 4,
  quantity: 5,
  time: 6,
  intOrString: 7,
  freeForm: 8,
} as const;
export type ValueForm = (typeof valueForms)[keyof typeof valueForms];

export const fieldShapes = { single: 0, list: 1, map: 2 } as const;

/** A part of a message: a run of consecutive fields, or a nested message whose fields JSON inlines. */
export type MessagePart =
  | { readonly kind: "fields"; readonly from: number; readonly to: number }
  | { readonly kind: "message"; readonly tag: number; readonly parts: readonly MessagePart[] };

/** The per-field arrays are indexed by rank. */
export interface MessagePlan {
  readonly fields: readonly FieldSchema[];
  /** `"name":` */
  readonly names: readonly Uint8Array[];
  readonly shapes: Uint8Array;
  readonly forms: Uint8Array;
  readonly tags: Int32Array;
  /** Writes a field from the parsed object. */
  readonly writers: readonly WriteField[];
  /** Go's encoding of unset fields. Ranks [a, b) take the bytes [zeroStarts[a], zeroStarts[b]). */
  readonly zeros: Uint8Array;
  readonly zeroStarts: Int32Array;
  /** Undefined if the message is a single run of fields. */
  readonly parts: readonly MessagePart[] | undefined;
  /** A perfect hash table from field name to rank + 1. An empty slot is 0. */
  readonly slots: Uint8Array;
  readonly hashFactor: number;
  /** Predicts the next field: the rank that last followed the field before this rank. */
  readonly followers: Uint8Array;
  /** The plan of each field's objects, built on first use. */
  readonly inner: (MessagePlan | undefined)[];
}

/** Bounded by the number of types in the schema. */
const plans = new Map<string, MessagePlan>();

export function messagePlan(typeName: string): MessagePlan {
  const known = plans.get(typeName);
  if (known !== undefined) return known;
  const made = makePlan([...fieldSchema(typeName).values()].filter(({ protoPath }) => protoPath.length > 0));
  plans.set(typeName, made);
  return made;
}

export function innerPlan(plan: MessagePlan, rank: number): MessagePlan {
  const known = plan.inner[rank];
  if (known !== undefined) return known;
  const field = plan.fields[rank];
  const item = field === undefined ? undefined : itemOf(field.value);
  assert(item?.kind === "object", "only a field of objects has a plan for them");
  return (plan.inner[rank] = messagePlan(item.typeName));
}

function makePlan(fields: readonly FieldSchema[]): MessagePlan {
  const ordered = [...fields].sort(byPath);
  const writers = ordered.map((field) => fieldWriter(field, lastNumber(field)));
  const zeros = writers.map(zeroBytes);
  const zeroStarts = new Int32Array(ordered.length + 1);
  for (const [rank, bytes] of zeros.entries()) zeroStarts[rank + 1] = (zeroStarts[rank] ?? 0) + bytes.length;
  return {
    fields: ordered,
    names: ordered.map(({ name }) => utf8(`"${name}":`)),
    shapes: Uint8Array.from(ordered, ({ value }) => shapeOf(value)),
    forms: Uint8Array.from(ordered, ({ value }) => formOf(itemOf(value))),
    tags: Int32Array.from(ordered, (field) => tagOf(lastNumber(field), fieldWireType(field.value))),
    writers,
    zeros: concatBytes(zeros),
    zeroStarts,
    parts: ordered.every(({ protoPath }) => protoPath.length === 1) ? undefined : partsOf(ordered, 0, 0),
    ...hashedNames(ordered.map(({ name }) => utf8(name))),
    followers: new Uint8Array(ordered.length + 1),
    inner: new Array<MessagePlan | undefined>(ordered.length).fill(undefined),
  };
}

function byPath(left: FieldSchema, right: FieldSchema): number {
  const at = left.protoPath.findIndex((number, depth) => number !== right.protoPath[depth]);
  return (left.protoPath[at] ?? 0) - (right.protoPath[at] ?? 0);
}

function lastNumber({ protoPath }: FieldSchema): number {
  return protoPath.at(-1) ?? 0;
}

function zeroBytes(write: WriteField): Uint8Array {
  const writer = protobuf.Writer.create();
  write(writer, {});
  return writer.finish();
}

/** @param first the rank of the first of `fields`, which share the path up to `depth` */
function partsOf(fields: readonly FieldSchema[], first: number, depth: number): readonly MessagePart[] {
  const parts: MessagePart[] = [];
  for (let from = 0; from < fields.length;) {
    const { protoPath } = fields[from] as FieldSchema;
    const isInlined = protoPath.length > depth + 1;
    const number = protoPath[depth] ?? 0;
    const next = fields.findIndex(
      ({ protoPath: path }, rank) => rank > from && (isInlined ? path[depth] !== number : path.length > depth + 1),
    );
    const to = next < 0 ? fields.length : next;
    parts.push(
      isInlined
        ? {
            kind: "message",
            tag: tagOf(number, wireBytes),
            parts: partsOf(fields.slice(from, to), first + from, depth + 1),
          }
        : { kind: "fields", from: first + from, to: first + to },
    );
    from = to;
  }
  return parts;
}

function shapeOf({ kind }: ValueSchema): number {
  return kind === "list" || kind === "map" ? fieldShapes[kind] : fieldShapes.single;
}

/** Returns the item type of a list or map, or otherwise the type itself. */
function itemOf(value: ValueSchema): ValueSchema {
  if (value.kind === "list") return value.items;
  return value.kind === "map" ? value.values : value;
}

function fieldWireType(value: ValueSchema): number {
  return value.kind === "map" ? wireBytes : wireTypeOf(itemOf(value));
}

const scalarForms: Readonly<Record<ScalarKind, ValueForm>> = {
  string: valueForms.text,
  duration: valueForms.text,
  boolean: valueForms.truth,
  int32: valueForms.integer,
  int64: valueForms.integer,
  double: valueForms.other,
  bytes: valueForms.other,
  time: valueForms.time,
  microTime: valueForms.other,
  quantity: valueForms.quantity,
  intOrString: valueForms.intOrString,
};

function formOf(value: ValueSchema): ValueForm {
  switch (value.kind) {
    case "scalar":
      return scalarForms[value.scalar];
    case "object":
      return valueForms.object;
    case "any":
      return isSchemaUnion(value.typeName) ? valueForms.other : valueForms.freeForm;
    case "list":
    case "map":
      return valueForms.other;
  }
}

const slotCountMax = 1024;
const slotCounts = [16, 32, 64, 128, 256, 512, slotCountMax];
const hashFactors = Array.from({ length: 200 }, (_, at) => 2 * at + 3);

/** Finds a table size and hash factor for which no two names collide. */
function hashedNames(names: readonly Uint8Array[]): Pick<MessagePlan, "slots" | "hashFactor"> {
  assert(names.length < 0xff, "ranks are bytes");
  // From this size, about one factor in seven fits. The search for a smaller table would delay a kind's first request.
  for (const count of slotCounts.filter((size) => size >= Math.min(names.length ** 2 / 4, slotCountMax))) {
    for (const hashFactor of hashFactors) {
      const slots = new Uint8Array(count);
      const fits = names.every((name, rank) => {
        const slot = hashOf(name, hashFactor) & (count - 1);
        return slots[slot] === 0 && (slots[slot] = rank + 1) > 0;
      });
      if (fits) return { slots, hashFactor };
    }
  }
  throw new Error("no factor keeps the names of a type apart");
}

function hashOf(name: Uint8Array, factor: number): number {
  let hash = 0;
  for (const byte of name) hash = nextHash(hash, factor, byte);
  return hash;
}

/** Extends a name's hash by one byte. */
export function nextHash(hash: number, factor: number, byte: number): number {
  return (Math.imul(hash, factor) + byte) | 0;
}
