// Custom resources in OpenAPI documents: their own schema, with what every object has.
import { isList, isObject, type JsonObject, type JsonValue, listAt, objectAt } from "@triarch/apimachinery";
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

/**
 * The root schemas of the kind and its list. Nested nodes are still as the definition has them; see `publishedNode`.
 * @param isPlain for OpenAPI v2, whose readers accept no combinations, no nulls and nothing beside unknown fields
 */
export function customSchemas(info: ResourceInfo, isPlain: boolean): Readonly<Record<string, JsonObject>> {
  const { group, version, kind, listKind, custom } = info;
  if (custom === undefined) return {};
  const { schema } = custom;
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
    isPlain && schema[preserves] === true
      ? {}
      : { ...schema, properties: { ...objectAt(schema, "properties"), ...head, metadata } };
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

/** One schema node as it is published. Its children are unchanged, so that the caller can pause between them. */
export function publishedNode(node: JsonObject, isPlain: boolean): JsonObject {
  const isOpen = isPlain && (node["nullable"] === true || node[preserves] === true);
  const whole = node["x-kubernetes-embedded-resource"] === true && !isOpen ? withObjectFields(node) : node;
  const published: Record<string, JsonValue | undefined> = {};
  for (const [name, value] of Object.entries(whole)) {
    if (isEmptyCollection(name, value) || (isPlain && isLeftOutOfV2(name, whole, isOpen))) continue;
    published[name] = value;
  }
  return published;
}

/** An embedded resource has the fields of every object. */
function withObjectFields(node: JsonObject): JsonObject {
  const required = isList(node["required"]) ? node["required"] : [];
  const metadata = { allOf: [schemaRef(`${meta}.ObjectMeta`)] };
  return {
    ...node,
    required: [...required, ...["kind", "apiVersion"].filter((name) => !required.includes(name))],
    properties: { ...objectAt(node, "properties"), ...head, metadata },
  };
}

/** Go omits these when it writes the document again. An empty default or example is a value, and stays. */
function isEmptyCollection(name: string, value: JsonValue | undefined): boolean {
  if (name === "properties") return isObject(value) && Object.keys(value).length === 0;
  return isList(value) && value.length === 0 && name !== "default" && name !== "example";
}

function isLeftOutOfV2(name: string, node: JsonObject, isOpen: boolean): boolean {
  switch (name) {
    case "allOf":
      // A definition cannot contain references, so one that is found here was added above.
      return !listAt(node, name).some((part) => isObject(part) && "$ref" in part);
    case "anyOf":
    case "oneOf":
    case "not":
    case "nullable":
      return true;
    case "properties":
    case "items":
      return isOpen;
    case "type":
      // kubectl rejects the whole document for an array without items.
      return node["nullable"] === true || (isOpen && node[name] === "array");
    default:
      return false;
  }
}
