// Formats versions, schemas and rules for errors as Kubernetes does, as internal structs that include every field.
import {
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  objectAt,
  textAt,
} from "@triarch/apimachinery";
import { fieldOrEmptied } from "../structure/emptied.ts";

type Show = (value: JsonValue | undefined) => JsonValue;

const text: Show = (value) => value ?? "";
const flag: Show = (value) => value === true;
/** For pointers, and for values that are shown unchanged. */
const optional: Show = (value) => value ?? null;
const schema: Show = (value) => (isObject(value) ? shownSchema(value) : null);
const schemas: Show = (value) => (isList(value) ? value.map(schema) : null);
const schemaMap: Show = (value) => (isObject(value) ? eachSorted(value, schema) : null);
const schemaOrList: Show = (value) =>
  value === undefined ? null : { Schema: schema(value), JSONSchemas: schemas(value) };
const schemaOrFlag: Show = (value) => (value === undefined ? null : { Allows: value !== false, Schema: schema(value) });
const dependencies: Show = (value) =>
  isObject(value)
    ? eachSorted(value, (member) => ({ Schema: schema(member), Property: isList(member) ? member : null }))
    : null;
const rules: Show = (value) => (isList(value) ? value.filter(isObject).map(shownRule) : null);
const documentation: Show = (value) =>
  isObject(value) ? { Description: textAt(value, "description"), URL: textAt(value, "url") } : null;

/** In the order of Go's struct. */
const schemaFields: readonly (readonly [goName: string, name: string, show: Show])[] = [
  ["ID", "id", text],
  ["Schema", "$schema", text],
  ["Ref", "$ref", optional],
  ["Description", "description", text],
  ["Type", "type", text],
  ["Nullable", "nullable", flag],
  ["Format", "format", text],
  ["Title", "title", text],
  ["Default", "default", optional],
  ["Maximum", "maximum", optional],
  ["ExclusiveMaximum", "exclusiveMaximum", flag],
  ["Minimum", "minimum", optional],
  ["ExclusiveMinimum", "exclusiveMinimum", flag],
  ["MaxLength", "maxLength", optional],
  ["MinLength", "minLength", optional],
  ["Pattern", "pattern", text],
  ["MaxItems", "maxItems", optional],
  ["MinItems", "minItems", optional],
  ["UniqueItems", "uniqueItems", flag],
  ["MultipleOf", "multipleOf", optional],
  ["Enum", "enum", optional],
  ["MaxProperties", "maxProperties", optional],
  ["MinProperties", "minProperties", optional],
  ["Required", "required", optional],
  ["Items", "items", schemaOrList],
  ["AllOf", "allOf", schemas],
  ["OneOf", "oneOf", schemas],
  ["AnyOf", "anyOf", schemas],
  ["Not", "not", schema],
  ["Properties", "properties", schemaMap],
  ["AdditionalProperties", "additionalProperties", schemaOrFlag],
  ["PatternProperties", "patternProperties", schemaMap],
  ["Dependencies", "dependencies", dependencies],
  ["AdditionalItems", "additionalItems", schemaOrFlag],
  ["Definitions", "definitions", schemaMap],
  ["ExternalDocs", "externalDocs", documentation],
  ["Example", "example", optional],
  ["XPreserveUnknownFields", "x-kubernetes-preserve-unknown-fields", optional],
  ["XEmbeddedResource", "x-kubernetes-embedded-resource", flag],
  ["XIntOrString", "x-kubernetes-int-or-string", flag],
  ["XListMapKeys", "x-kubernetes-list-map-keys", optional],
  ["XListType", "x-kubernetes-list-type", optional],
  ["XMapType", "x-kubernetes-map-type", optional],
  ["XValidations", "x-kubernetes-validations", rules],
];

export function shownSchema(node: JsonObject): JsonObject {
  return Object.fromEntries(schemaFields.map(([goName, name, show]) => [goName, show(fieldOrEmptied(node, name))]));
}

export function shownRule(rule: JsonObject): JsonObject {
  return {
    Rule: textAt(rule, "rule"),
    Message: textAt(rule, "message"),
    MessageExpression: textAt(rule, "messageExpression"),
    Reason: rule["reason"] ?? null,
    FieldPath: textAt(rule, "fieldPath"),
    OptionalOldSelf: rule["optionalOldSelf"] ?? null,
  };
}

export type VersionField = "schema" | "subresources" | "additionalPrinterColumns" | "selectableFields";

/** @param isShared whether all versions share a field, which the internal form then moves to the spec */
export function shownVersion(version: JsonObject, isShared: (field: VersionField) => boolean): JsonObject {
  const own = (field: VersionField, show: Show): JsonValue =>
    isShared(field) ? null : show(fieldOrEmptied(version, field));
  return {
    Name: textAt(version, "name"),
    Served: version["served"] === true,
    Storage: version["storage"] === true,
    Deprecated: version["deprecated"] === true,
    DeprecationWarning: version["deprecationWarning"] ?? null,
    Schema: own("schema", (value) => (isObject(value) ? { OpenAPIV3Schema: schema(value["openAPIV3Schema"]) } : null)),
    Subresources: own("subresources", (value) => (isObject(value) ? shownSubresources(value) : null)),
    AdditionalPrinterColumns: own("additionalPrinterColumns", (value) =>
      isList(value) ? value.filter(isObject).map(shownColumn) : null,
    ),
    SelectableFields: own("selectableFields", (value) =>
      isList(value) ? value.filter(isObject).map((field) => ({ JSONPath: textAt(field, "jsonPath") })) : null,
    ),
  };
}

function shownSubresources(value: JsonObject): JsonObject {
  const scale = objectAt(value, "scale");
  return {
    Status: objectAt(value, "status") === undefined ? null : {},
    Scale:
      scale === undefined
        ? null
        : {
            SpecReplicasPath: textAt(scale, "specReplicasPath"),
            StatusReplicasPath: textAt(scale, "statusReplicasPath"),
            LabelSelectorPath: scale["labelSelectorPath"] ?? null,
          },
  };
}

function shownColumn(column: JsonObject): JsonObject {
  return {
    Name: textAt(column, "name"),
    Type: textAt(column, "type"),
    Format: textAt(column, "format"),
    Description: textAt(column, "description"),
    Priority: column["priority"] ?? 0,
    JSONPath: textAt(column, "jsonPath"),
  };
}

function eachSorted(map: JsonObject, show: Show): JsonObject {
  const shown: MutableObject = {};
  for (const key of Object.keys(map).sort()) shown[key] = show(map[key]) as MutableObject;
  return shown;
}
