// Derives the CEL types of a custom resource from its schema, with the maximum sizes that determine a rule's estimated
// cost.
// Source: Kubernetes' estimates, which are part of its API.
import {
  type CelType,
  dyn,
  escapedName,
  listOf,
  mapOf,
  simple,
  type Size,
  structType,
  unescapedName,
} from "@triarch/cel";
import { isList, isNumeric, type JsonValue, ownField } from "@triarch/apimachinery";
import { schemaAt, type SchemaNode } from "./crd-tree.ts";

export interface CelShape {
  readonly type: CelType;
  /** The maximum number of characters, items or entries. It is 0 for types without a length. */
  readonly most: number;
  /** The size of the smallest value as JSON. */
  readonly bytes: number;
  /** Takes the escaped CEL name. */
  readonly field?: (name: string) => CelShape | undefined;
  readonly items?: CelShape;
  readonly keys?: CelShape;
}

export const requestBytesMax = 3 * 1024 * 1024;
const bytesPerCharacter = 4;
const timeLength = 32;
const dateLength = 12;

/** String formats that have their own CEL type, with the maximum length and the minimum size as JSON. */
const formats: Readonly<Record<string, readonly [type: "duration" | "timestamp", most: number, bytes: number]>> = {
  duration: ["duration", timeLength, 3],
  date: ["timestamp", dateLength, dateLength],
  "date-time": ["timestamp", timeLength, 21],
};
const plainText: SchemaNode = { type: "string" };
const nameLengthMax = 253;

interface Known {
  readonly shape: CelShape | undefined;
}

/** Cached, because every level of a schema may have rules, and each needs the types of all levels below it. */
const [knownValues, knownResources] = [new WeakMap<SchemaNode, Known>(), new WeakMap<SchemaNode, Known>()];

/**
 * @returns `undefined` if the schema has no type; such fields are invisible to rules
 * Cost: O(required fields below the node), once for each node
 */
export function celShape(node: SchemaNode, isResource: boolean): CelShape | undefined {
  const all = isResource ? knownResources : knownValues;
  const known = all.get(node);
  if (known !== undefined) return known.shape;
  const shape = shapeOf(node, isResource);
  all.set(node, { shape });
  return shape;
}

function shapeOf(node: SchemaNode, isResource: boolean): CelShape | undefined {
  const maxLength = node["maxLength"];
  if (node["x-kubernetes-int-or-string"] === true) {
    return { type: dyn, most: isNumeric(maxLength) ? characters(Number(maxLength)) : requestBytesMax - 2, bytes: 1 };
  }
  switch (isResource ? "object" : node.type) {
    case "array": {
      const items = schemaAt(node, "items");
      const inner = items === undefined ? undefined : celShape(items, items["x-kubernetes-embedded-resource"] === true);
      if (inner === undefined) return undefined;
      const most = countOf(node["maxItems"]) ?? Math.floor((requestBytesMax - 2) / (inner.bytes + 1));
      return { type: listOf(inner.type), most, bytes: 2, items: inner };
    }
    case "object":
      return isResource || schemaAt(node, "additionalProperties") === undefined
        ? structShape(node, isResource)
        : mapShape(node);
    case "string":
      return textShape(node);
    case "boolean":
      return { type: simple("bool"), most: 0, bytes: 4 };
    case "number":
      return { type: simple("double"), most: 0, bytes: 1 };
    case "integer":
      return { type: simple("int"), most: 0, bytes: 1 };
    default:
      return undefined;
  }
}

function mapShape(node: SchemaNode): CelShape | undefined {
  const values = schemaAt(node, "additionalProperties") ?? {};
  const inner = celShape(values, values["x-kubernetes-embedded-resource"] === true);
  if (inner === undefined) return undefined;
  const keys: CelShape = { type: simple("string"), most: 0, bytes: 2 };
  const most = countOf(node["maxProperties"]) ?? Math.floor((requestBytesMax - 2) / (inner.bytes + 6));
  return { type: mapOf(keys.type, inner.type), most, bytes: 2, items: inner, keys };
}

/** The fields of every object. A name has a known maximum length, which the schema can lower. */
function objectFields(node: SchemaNode): Readonly<Record<string, SchemaNode>> {
  const bounded = (field: string, max: number): SchemaNode => {
    const own = countOf(node.properties?.["metadata"]?.properties?.[field]?.["maxLength"]);
    return { type: "string", maxLength: Math.min(own ?? max, max) };
  };
  const names = { name: bounded("name", nameLengthMax), generateName: bounded("generateName", nameLengthMax - 1) };
  return { kind: plainText, apiVersion: plainText, metadata: { type: "object", properties: names } };
}

/** A field's shape is derived when a rule names it, because most fields of a large schema are in no rule. */
function structShape(node: SchemaNode, isResource: boolean): CelShape {
  const standard = isResource ? objectFields(node) : {};
  const childOf = (name: string): SchemaNode | undefined =>
    (ownField(standard, name) ?? ownField(node.properties ?? {}, name)) as SchemaNode | undefined;
  const shapeOfChild = (child: SchemaNode | undefined): CelShape | undefined =>
    child === undefined ? undefined : celShape(child, child["x-kubernetes-embedded-resource"] === true);
  let bytes = 2;
  for (const name of new Set(node.required)) {
    const child = childOf(name);
    const shape = child?.default === undefined ? shapeOfChild(child) : undefined;
    if (shape !== undefined) bytes += new TextEncoder().encode(name).length + shape.bytes + 4;
  }
  const field = (escaped: string): CelShape | undefined => {
    const name = unescapedName(escaped);
    return escapedName(name) === escaped ? shapeOfChild(childOf(name)) : undefined;
  };
  return { type: structType("object", (name) => field(name)?.type), most: 0, bytes, field };
}

function textShape(node: SchemaNode): CelShape {
  const { format, maxLength, enum: allowed } = node;
  const length = isNumeric(maxLength) ? Math.max(Number(maxLength), 0) : undefined;
  if (format === "byte") return { type: simple("bytes"), most: length ?? requestBytesMax - 2, bytes: 2 };
  const special = typeof format === "string" && Object.hasOwn(formats, format) ? formats[format] : undefined;
  if (special !== undefined) return { type: simple(special[0]), most: special[1], bytes: special[2] };
  const longest =
    isList(allowed) && allowed.length > 0
      ? Math.max(...allowed.map((value) => (typeof value === "string" ? new TextEncoder().encode(value).length : 0)))
      : requestBytesMax - 2;
  return { type: simple("string"), most: length === undefined ? longest : characters(length), bytes: 2 };
}

function characters(maxLength: number): number {
  return Math.max(maxLength, 0) * bytesPerCharacter;
}

function countOf(value: JsonValue | undefined): number | undefined {
  return isNumeric(value) ? Math.max(Number(value), 0) : undefined;
}

/** Returns the size bounds of the value at a path. The first element of the path is the rule's variable. */
export function sizeAt(shape: CelShape, [, ...path]: readonly string[]): Size | undefined {
  let current: CelShape | undefined = shape;
  for (const step of path) {
    if (current === undefined) break;
    if (step === "@items" || step === "@values") current = current.items;
    else if (step === "@keys") current = current.keys;
    else current = current.field?.(step);
  }
  return current === undefined ? undefined : { min: 0, max: current.most };
}
