// Validates `x-kubernetes-list-type` and its requirements on the items in a custom resource's schema.
import { forbidden, invalid, isList, type JsonValue, notSupported, required } from "@triarch/apimachinery";
import type { Errors } from "./basics.ts";
import { schemaAt, type SchemaNode, schemasAt } from "./crd-tree.ts";
import { firstIndexOf } from "./list-index.ts";
import { shownSchema } from "./crd-shown.ts";

const typeField = "x-kubernetes-list-type";
const mapField = "x-kubernetes-map-type";
const keysField = "x-kubernetes-list-map-keys";

export function checkListType(errors: Errors, path: string, node: SchemaNode): void {
  const listType = node[typeField] as string | undefined;
  const keys = (node[keysField] ?? []) as readonly string[];
  const { type = "" } = node;
  const items = schemaAt(node, "items");
  if (listType !== undefined && type !== "array") {
    const text = "must be array if x-kubernetes-list-type is specified";
    errors.push(type === "" ? required(`${path}.type`, text) : invalid(`${path}.type`, type, text));
  } else if (listType === "set" && items !== undefined) checkSetItems(errors, `${path}.items`, items);
  if (listType !== undefined && !["atomic", "set", "map"].includes(listType)) {
    errors.push(notSupported(`${path}.${typeField}`, listType, ["atomic", "set", "map"]));
  }
  if (keys.length > 0 && listType !== "map") {
    const text = "must be map if x-kubernetes-list-map-keys is non-empty";
    const field = `${path}.${typeField}`;
    errors.push(listType === undefined ? required(field, text) : invalid(field, listType, text));
  }
  if (listType === "map") checkMapList(errors, path, node, keys);
  if ((listType !== "map" && listType !== "set") || items === undefined) return;
  if (items.nullable === true) {
    errors.push(forbidden(`${path}.items.nullable`, `cannot be nullable when x-kubernetes-list-type is ${listType}`));
  }
  if (listType === "map") for (const key of keys) checkKey(errors, `${path}.items`, items, key);
}

function checkMapList(errors: Errors, path: string, node: SchemaNode, keys: readonly string[]): void {
  const keysPath = `${path}.${keysField}`;
  if (keys.length === 0) errors.push(required(keysPath, "must not be empty if x-kubernetes-list-type is map"));
  if (node.items === undefined) {
    errors.push(required(`${path}.items`, "must have a schema if x-kubernetes-list-type is map"));
    return;
  }
  const items = schemaAt(node, "items");
  if (items === undefined) {
    const shown: JsonValue = {
      Schema: null,
      JSONSchemas: isList(node.items) ? schemasAt(node, "items").map(shownSchema) : null,
    };
    errors.push(invalid(`${path}.items`, shown, "must only have a single schema if x-kubernetes-list-type is map"));
    return;
  }
  if (items.type !== "object") {
    const text = "must be object if parent array's x-kubernetes-list-type is map";
    errors.push(invalid(`${path}.items.type`, items.type ?? "", text));
    return;
  }
  keys.forEach((key, i) => {
    const property = items.properties?.[key];
    if (property === undefined) {
      errors.push(invalid(keysPath, keys, "entries must all be names of item properties"));
    } else if (property.type === "array" || property.type === "object") {
      // Kubernetes reports the type of the items as the bad value, not that of the property.
      const text = "must be a scalar type if parent array's x-kubernetes-list-type is map";
      errors.push(invalid(`${path}.items.properties[${key}].type`, "object", text));
    }
    if (firstIndexOf(keys, key) < i) errors.push(invalid(keysPath, keys, "must not contain duplicate entries"));
  });
}

/** Every item must have the key, so it must be required or have a default. */
function checkKey(errors: Errors, path: string, items: SchemaNode, key: string): void {
  const property = items.properties?.[key];
  if (property === undefined) return;
  const field = `${path}.properties[${key}]`;
  const because = "this property is in x-kubernetes-list-map-keys, so it";
  if (items.required?.includes(key) !== true && property.default === undefined) {
    errors.push(required(`${field}.default`, `${because} must have a default or be a required property`));
  }
  if (property.nullable === true) errors.push(forbidden(`${field}.nullable`, `${because} cannot be nullable`));
}

/** The items of a set must be atomic. Lists are atomic by default, but objects must declare it. */
function checkSetItems(errors: Errors, path: string, items: SchemaNode): void {
  const listType = items[typeField];
  const text = "must be atomic as item of a list with x-kubernetes-list-type=set";
  if (items.type === "array" && listType !== undefined && listType !== "atomic") {
    errors.push(invalid(`${path}.${typeField}`, listType, text));
  }
  if (items.type === "object" && items[mapField] !== "atomic") {
    errors.push(invalid(`${path}.${mapField}`, listType, text));
  }
}
