// The generator's view of a release's OpenAPI: the shape of each value, and a walk over a document with its shapes.
import type { JsonValue } from "@triarch/apimachinery";
import { childrenOf, isObject, listAt, type Path, stringAt, valueAt } from "../documents.ts";
import { type Definitions, referenceOf } from "../surface/openapi.ts";

export type Scalar =
  | "string"
  | "boolean"
  | "int32"
  | "int64"
  | "double"
  | "byte"
  | "time"
  | "microTime"
  | "quantity"
  | "intOrString"
  | "any";

export type Shape =
  | { readonly kind: "scalar"; readonly scalar: Scalar; readonly choices: readonly JsonValue[] }
  | { readonly kind: "object"; readonly typeName: string }
  | { readonly kind: "list" | "map"; readonly items: Shape };

/** A place for a value: a field, or the items of a field. */
export interface Slot {
  /** Such as `io.k8s.api.core.v1.Container.args`, with `[]` appended for its items. */
  readonly id: string;
  /** The name of the field. */
  readonly name: string;
  readonly shape: Shape;
  readonly required: boolean;
}

export interface Site {
  readonly slot: Slot;
  readonly path: Path;
  readonly value: JsonValue | undefined;
}

export interface Shapes {
  fieldsOf(typeName: string): readonly Slot[];
  /** @throws Error if the release's OpenAPI lacks the kind */
  rootOf(apiVersion: string, kind: string): Slot;
}

const scalarTypes: Readonly<Record<string, Scalar>> = {
  Quantity: "quantity",
  IntOrString: "intOrString",
  Time: "time",
  MicroTime: "microTime",
};
const formats: readonly Scalar[] = ["int32", "int64", "double", "byte", "boolean", "string"];

export function shapesOf(definitions: Definitions): Shapes {
  const fields = new Map<string, readonly Slot[]>();
  const roots = new Map<string, string>();
  for (const [typeName, definition] of definitions) {
    // Only servers write managed fields.
    const properties = childrenOf(definition["properties"]).filter(([name]) => name !== "managedFields");
    const slots = properties.map(([name, schema]) => ({
      id: `${typeName}.${name}`,
      name: String(name),
      shape: shapeOf(definitions, schema),
      required: listAt(definition, "required").includes(name),
    }));
    fields.set(typeName, slots);
    for (const id of listAt(definition, "x-kubernetes-group-version-kind")) {
      const apiVersion = [stringAt(id, "group"), stringAt(id, "version")].filter(Boolean).join("/");
      roots.set(`${apiVersion} ${stringAt(id, "kind")}`, typeName);
    }
  }
  return {
    fieldsOf: (typeName) => fields.get(typeName) ?? [],
    rootOf: (apiVersion, kind) => {
      const typeName = roots.get(`${apiVersion} ${kind}`);
      if (typeName === undefined) throw new Error(`the release's OpenAPI lacks ${apiVersion} ${kind}; use --only`);
      return { id: typeName, name: "", shape: { kind: "object", typeName }, required: true };
    },
  };
}

function shapeOf(definitions: Definitions, schema: JsonValue | undefined): Shape {
  // The unions of a CRD's schema (`JSONSchemaPropsOrArray`) are declared without a type.
  const typeName = referenceOf(schema).replace(/(?<=JSONSchemaProps)Or\w+$/, "");
  if (typeName !== "") {
    const scalar = scalarTypes[typeName.split(".").at(-1) ?? ""];
    if (scalar === undefined && definitions.get(typeName)?.["properties"]) return { kind: "object", typeName };
    return { kind: "scalar", scalar: scalar ?? "any", choices: [] };
  }
  const [items, values] = [valueAt(schema, ["items"]), valueAt(schema, ["additionalProperties"])];
  if (items !== undefined) return { kind: "list", items: shapeOf(definitions, items) };
  if (isObject(values)) return { kind: "map", items: shapeOf(definitions, values) };
  const format = stringAt(schema, "format") || stringAt(schema, "type");
  return { kind: "scalar", scalar: formats.find((name) => name === format) ?? "any", choices: listAt(schema, "enum") };
}

export function itemSlot(slot: Slot, shape: Shape): Slot {
  return { id: `${slot.id}[]`, name: slot.name, shape, required: false };
}

/** Returns the fields of an object, including the absent ones, or the items of a list or map. */
export function sitesIn(shapes: Shapes, { slot, path, value }: Site): readonly Site[] {
  const { shape } = slot;
  if (shape.kind === "scalar") return [];
  if (shape.kind !== "object") {
    const items = itemSlot(slot, shape.items);
    return childrenOf(value).map(([key, item]) => ({ slot: items, path: [...path, key], value: item }));
  }
  if (!isObject(value)) return [];
  return shapes
    .fieldsOf(shape.typeName)
    .map((field) => ({ slot: field, path: [...path, field.name], value: value[field.name] }));
}

/** Returns the site and all sites below it that have a value. */
export function filledSites(shapes: Shapes, site: Site): readonly Site[] {
  if (site.value === undefined) return [];
  return [site, ...sitesIn(shapes, site).flatMap((child) => filledSites(shapes, child))];
}
