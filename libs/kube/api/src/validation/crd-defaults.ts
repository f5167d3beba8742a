// Validates the defaults in a custom resource's schema. Each must be valid and have no unknown fields.
import { validateDefault } from "./custom-rules.ts";
import { ruleTreeOf } from "./rule-tree.ts";
import {
  type FieldError,
  invalid,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  required,
} from "@triarch/apimachinery";
import type { Errors } from "./basics.ts";
import { propertiesOf, schemaAt, type SchemaNode } from "./crd-tree.ts";
import { withSchemaBudget } from "./schema-budget.ts";
import { checkSchemaValue } from "./schema-values.ts";

const objectFields: ReadonlySet<string> = new Set(["apiVersion", "kind", "metadata"]);

/**
 * @param isWhole whether the schema describes a whole object, which has `apiVersion` and `kind`
 * @throws StatusError 413 if validation exceeds its budget
 */
export function defaultErrors(path: string, node: SchemaNode, isWhole = true): readonly FieldError[] {
  return withSchemaBudget(() => errorsBelow(path, node, isWhole));
}

function errorsBelow(path: string, node: SchemaNode, isWhole: boolean): readonly FieldError[] {
  const errors: Errors = [];
  const value = node.default;
  if (value !== undefined && value !== null) {
    const place = `${path}.default`;
    const hasKind = isWhole || node["x-kubernetes-embedded-resource"] === true;
    if (hasUnknown(node, value, hasKind)) errors.push(invalid(place, value, "must not have unknown fields"));
    const typeErrors = hasKind && isObject(value) ? typeFieldErrors(place, value) : [];
    errors.push(...typeErrors);
    if (typeErrors.length === 0) errors.push(...valueErrors(place, node, value, hasKind));
  }
  // Defaults inside `additionalProperties` are not visited.
  const items = schemaAt(node, "items");
  if (items !== undefined) errors.push(...errorsBelow(`${path}.items`, items, false));
  for (const [name, child] of propertiesOf(node)) {
    errors.push(...errorsBelow(`${path}.properties[${name}]`, child, false));
  }
  return errors;
}

/** CEL rules are evaluated only on a value that matches the schema. */
function valueErrors(place: string, node: SchemaNode, value: JsonValue, hasKind: boolean): readonly FieldError[] {
  const errors: Errors = [];
  checkSchemaValue(errors, { root: place, path: place, name: "" }, node, value);
  const rules = errors.length > 0 ? undefined : ruleTreeOf(node, hasKind);
  return rules === undefined ? errors : validateDefault(rules, place, value);
}

/** A default for a whole object must have `apiVersion` and `kind`. */
function typeFieldErrors(path: string, value: JsonObject): readonly FieldError[] {
  const fields = ["apiVersion", "kind"] as const;
  const other = fields.find((field) => value[field] !== undefined && typeof value[field] !== "string");
  if (other !== undefined) return [invalid(`${path}.${other}`, value[other], "must be a string")];
  const missing = fields.filter((field) => value[field] === undefined);
  const empty = fields.filter((field) => value[field] === "");
  return [
    ...missing.map((field) => required(`${path}.${field}`)),
    ...empty.map((field) => invalid(`${path}.${field}`, "", "must not be empty")),
  ];
}

/** Reports whether pruning would drop part of the value. */
function hasUnknown(node: SchemaNode | undefined, value: JsonValue, hasKind = false): boolean {
  if (node === undefined || node["x-kubernetes-preserve-unknown-fields"] === true) return false;
  if (isList(value)) return value.some((item) => hasUnknown(schemaAt(node, "items"), item));
  if (!isObject(value)) return false;
  return Object.entries(value).some(([name, field]) => {
    if (field === undefined || (hasKind && objectFields.has(name))) return false;
    const known = Object.hasOwn(node.properties ?? {}, name) ? node.properties?.[name] : undefined;
    if (known !== undefined) return hasUnknown(known, field);
    if (node.additionalProperties === undefined || node.additionalProperties === false) return true;
    return hasUnknown(schemaAt(node, "additionalProperties"), field);
  });
}
