/**
 * The quick way through a document with which nothing is wrong, which is nearly every one: a function for each type, made
 * as source text from the schema, that reads fields by their names and writes the canonical object.
 *
 * It does not say what is wrong. At an unknown field, a value of the wrong type or a null in a list it gives up, and
 * structure.ts reads the document again, from the start and with all words. For all others both give the same.
 *
 * The text holds names of fields of the schema and numbers only, never anything of a document.
 */
import { assert } from "@triarch/base";
import {
  deepCopyValue,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  type MutableValue,
  setOwn,
} from "@triarch/apimachinery";
import type { FieldSchema, ScalarKind, ValueSchema } from "../schema/type-schema.ts";
import { fieldSchema } from "../schema/type-table.ts";
import { isStructScalar, zeroOfField } from "../schema/zero-values.ts";
import { noteEmptied } from "./emptied.ts";
import { readScalar } from "./scalars.ts";

type Read = (value: JsonValue) => MutableValue;

/** Unwinds out of a document that has to be read slowly. */
const oddity = new Error("not a plain document");

/**
 * The canonical form of `object`; undefined: something may be wrong with it.
 * Free-form values are copied, but for managed fields, which nobody changes.
 */
export function readPlain(typeName: string, object: JsonObject): MutableObject | undefined {
  try {
    return readerOf(typeName)(object) as MutableObject;
  } catch {
    return undefined;
  }
}

/** As many as there are types in the schema. */
const readers = new Map<string, Read>();

function readerOf(typeName: string): Read {
  const known = readers.get(typeName);
  if (known !== undefined) return known;
  const made = compileType(typeName);
  readers.set(typeName, made);
  return made;
}

/** What the text of a type's function refers to. */
interface Parts {
  readonly oddity: Error;
  readonly noteEmptied: typeof noteEmptied;
  readonly hasKeys: typeof hasKeys;
  /** For each field that is not read in the text itself: gives its reader, at the first value. */
  readonly make: readonly (() => Read)[];
}

function compileType(typeName: string): Read {
  const fields = [...fieldSchema(typeName).values()];
  for (const { name } of fields) assert(!(name in Object.prototype), `${name} is a field of every object`);
  const source = `
    const { oddity, noteEmptied, hasKeys, make } = parts;
    let ${["unused", ...fields.map((_, at) => `read${at}`)].join(", ")};
    // Objects of a type begin with room for all its fields; V8 takes back what the first ones leave free.
    function Plain(isFull) {
      if (isFull) { ${fields.map((_, at) => `this.f${at} = 0;`).join(" ")} }
    }
    Plain.prototype = Object.prototype;
    return (value) => {
      if (typeof value !== "object" || value === null || Array.isArray(value)) throw oddity;
      const object = new Plain(false);
      let known = 0;
      let x;
      ${fields.map(fieldText).join("\n")}
      for (const key in value) known--;
      if (known !== 0) throw oddity;
      return object;
    };`;
  const compile = new Function("parts", source) as (parts: Parts) => Read;
  return compile({
    oddity,
    noteEmptied,
    hasKeys,
    make: fields.map(
      ({ value }) =>
        () =>
          readerOfValue(value),
    ),
  });
}

function fieldText(field: FieldSchema, at: number): string {
  const name = JSON.stringify(field.name);
  const zero = zeroOfField(field);
  return `
    x = value[${name}];
    if (x !== undefined) known++;
    if (x !== undefined && x !== null) {
      ${valueText(field.value, at)}
      ${keepText(field, name)}
    }${zero === undefined ? "" : ` else object[${name}] = ${JSON.stringify(zero)};`}`;
}

/** Statements that bring `x` into canonical form. */
function valueText(value: ValueSchema, at: number): string {
  const read = `(read${at} ??= make[${at}]())`;
  if (value.kind === "scalar") {
    const test = scalarTests[value.scalar];
    return test === undefined ? `x = ${read}(x);` : `if (${test}) throw oddity;`;
  }
  if (value.kind !== "list") return `x = ${read}(x);`;
  return `
    if (!Array.isArray(x)) throw oddity;
    x = x.slice();
    for (let i = 0; i < x.length; i++) x[i] = ${read}(x[i]);`;
}

/** True where a scalar is refused, or needs a closer look; scalars without a test are always looked at closely. */
const scalarTests: Partial<Readonly<Record<ScalarKind, string>>> = {
  string: 'typeof x !== "string"',
  duration: 'typeof x !== "string"',
  boolean: 'typeof x !== "boolean"',
  int32: "(x | 0) !== x",
  int64: "!Number.isSafeInteger(x)",
  double: 'typeof x !== "number"',
};

/** The statement that writes `x` into the object, or leaves it out as Go does. */
function keepText(field: FieldSchema, name: string): string {
  const keep = `object[${name}] = x;`;
  const note = `else noteEmptied(object, ${name}, x);`;
  if (field.writtenWhenZero) return keep;
  switch (field.value.kind) {
    case "scalar":
      if (!isOmittable(field)) return keep;
      return field.value.scalar === "bytes" ? `if (x) ${keep} ${note}` : `if (x) ${keep}`;
    case "list":
      return `if (x.length > 0) ${keep} ${note}`;
    case "map":
      return `if (hasKeys(x)) ${keep} ${note}`;
    case "any":
    case "object":
      return keep;
  }
}

/** Whether Go leaves the scalar out when it is zero, which is when JavaScript takes it for false. */
function isOmittable({ pointer, writtenWhenZero, value }: FieldSchema): boolean {
  return !pointer && !writtenWhenZero && value.kind === "scalar" && !isStructScalar(value.scalar);
}

/** The reader of a value; of a list, that of its items. */
function readerOfValue(value: ValueSchema): Read {
  switch (value.kind) {
    case "scalar":
      return value.scalar === "string" ? readText : (held) => readScalar(value.scalar, held);
    case "object":
      return readerOf(value.typeName);
    case "any":
      return readerOfAnything(value.typeName);
    case "list":
      return readerOfItem(value.items);
    case "map":
      return readerOfMap(readerOfItem(value.values));
  }
}

function readerOfItem(value: ValueSchema): Read {
  if (value.kind !== "list") return readerOfValue(value);
  const read = readerOfItem(value.items);
  return (held) => {
    if (!Array.isArray(held)) throw oddity;
    return (held as readonly JsonValue[]).map((item) => read(item));
  };
}

function readText(value: JsonValue): string {
  if (typeof value !== "string") throw oddity;
  return value;
}

const fieldsV1 = "io.k8s.apimachinery.pkg.apis.meta.v1.FieldsV1";
const jsonSchemaProps = "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaProps";

function readerOfAnything(typeName: string): Read {
  if (typeName === fieldsV1) return (held) => held as MutableValue;
  return isSchemaUnion(typeName) ? readSchemaUnion : deepCopyValue;
}

/** In the schemas of custom resources: a schema, or a truth value, a list of schemas, a list of texts. */
export function isSchemaUnion(typeName: string): boolean {
  return typeName.startsWith(`${jsonSchemaProps}Or`);
}

function readSchemaUnion(held: JsonValue): MutableValue {
  if (isObject(held)) return readerOf(jsonSchemaProps)(held);
  if (!Array.isArray(held)) return held as MutableValue;
  return (held as readonly JsonValue[]).map((item) => (isObject(item) ? readSchemaUnion(item) : deepCopyValue(item)));
}

function readerOfMap(read: Read): Read {
  return (held) => {
    if (!isObject(held)) throw oddity;
    const map = { ...held } as MutableObject;
    let last = "";
    let isSorted = true;
    for (const key in map) {
      const value = map[key];
      if (value === undefined || key === "__proto__") throw oddity;
      if (key < last) isSorted = false;
      last = key;
      const kept = read(value);
      if (kept !== value) map[key] = kept;
    }
    return isSorted ? map : sortedMap(map);
  };
}

/** Go writes maps in the order of their keys. */
export function sortedMap(map: MutableObject): MutableObject {
  const sorted: MutableObject = {};
  for (const key of Object.keys(map).sort()) setOwn(sorted, key, map[key] ?? null);
  return sorted;
}

function hasKeys(object: MutableObject): boolean {
  for (const key in object) return key !== undefined;
  return false;
}
