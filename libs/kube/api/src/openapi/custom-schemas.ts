// Custom resources in OpenAPI documents: their own schema, with what every object has.
import { isList, isObject, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import type { ResourceInfo } from "../schema/resource-info.ts";
import { schemaRef } from "./components.ts";

const meta = "io.k8s.apimachinery.pkg.apis.meta.v1";
const preserves = "x-kubernetes-preserve-unknown-fields";

/** Clients look for the first words of the descriptions. */
const head: Readonly<Record<string, JsonObject>> = {
  apiVersion: { type: "string", description: "APIVersion defines the group and version of this document's form." },
  kind: { type: "string", description: "Kind is the sort of object that this document is about." },
};

/** `com.example.shop.v1.Cart`, for `shop.example.com/v1`. */
export function customTypeName({ group, version }: ResourceInfo, kind: string): string {
  return [...group.split(".").reverse(), version, kind].join(".");
}

/** @param isPlain for OpenAPI v2, whose readers take no combinations, no nulls and nothing beside unknown fields */
export function customSchemas(info: ResourceInfo, isPlain: boolean): Readonly<Record<string, JsonObject>> {
  const { group, version, kind, listKind, custom } = info;
  if (custom === undefined) return {};
  const whole = withEmbedded(custom.schema, isPlain);
  const own = isPlain ? plainSchema(whole) : whole;
  const properties = isObject(own["properties"]) ? own["properties"] : {};
  const ofKind = (name: string): JsonObject => ({
    "x-kubernetes-group-version-kind": [{ group, version, kind: name }],
  });
  const typeName = customTypeName(info, kind);
  const metadata = {
    description: "Standard object's metadata: its name, labels and everything else that all objects have in common.",
    allOf: [schemaRef(`${meta}.ObjectMeta`)],
  };
  // Readers of OpenAPI v2 take any list of properties for a complete one.
  const content =
    isPlain && own[preserves] === true ? {} : { ...own, properties: { ...properties, ...head, metadata } };
  return {
    [typeName]: { ...content, type: "object", ...ofKind(kind) },
    [customTypeName(info, listKind)]: {
      type: "object",
      required: ["items"],
      properties: {
        ...head,
        metadata: { allOf: [schemaRef(`${meta}.ListMeta`)] },
        items: { type: "array", items: schemaRef(typeName) },
      },
      ...ofKind(listKind),
    },
  };
}

/** Whole objects inside of others say what they are, too. */
function withEmbedded(node: JsonObject, isPlain: boolean): JsonObject {
  const inner = (value: JsonValue | undefined): JsonValue | undefined =>
    isObject(value) ? withEmbedded(value, isPlain) : value;
  const { properties, items, additionalProperties } = node;
  const fields = isObject(properties)
    ? Object.fromEntries(Object.entries(properties).map(([name, child]) => [name, inner(child)]))
    : undefined;
  const own: JsonObject = {
    ...node,
    ...(fields === undefined ? {} : { properties: fields }),
    ...(items === undefined ? {} : { items: inner(items) }),
    ...(additionalProperties === undefined ? {} : { additionalProperties: inner(additionalProperties) }),
  };
  const isOpen = isPlain && node[preserves] === true;
  if (node["x-kubernetes-embedded-resource"] !== true || isOpen) return own;
  const required = isList(node["required"]) ? node["required"] : [];
  return {
    ...own,
    required: [...required, ...["kind", "apiVersion"].filter((name) => !required.includes(name))],
    properties: { ...fields, ...head, metadata: { allOf: [schemaRef(`${meta}.ObjectMeta`)] } },
  };
}

const leftOut: ReadonlySet<string> = new Set(["allOf", "anyOf", "oneOf", "not", "nullable"]);

function plainSchema(node: JsonObject): JsonObject {
  const isOpen = node["nullable"] === true || node[preserves] === true;
  const plain: Record<string, JsonValue | undefined> = {};
  for (const [name, value] of Object.entries(node)) {
    const isInner = name === "properties" || name === "items";
    if (leftOut.has(name) || (isOpen && isInner) || (name === "type" && node["nullable"] === true)) continue;
    if (name === "properties" && isObject(value)) {
      plain[name] = Object.fromEntries(Object.entries(value).map(([key, child]) => [key, innerSchema(child)]));
    } else plain[name] = isInner || name === "additionalProperties" ? innerSchema(value) : value;
  }
  return plain;
}

function innerSchema(value: JsonValue | undefined): JsonValue | undefined {
  return isObject(value) && !isList(value) ? plainSchema(value) : value;
}
