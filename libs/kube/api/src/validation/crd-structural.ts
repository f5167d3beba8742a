// Checks that a custom resource's schema is structural: every field, item and value has a type, and combinators
// (`allOf`, `not`, …) do not define structure.
// Source: CustomResourceDefinition documentation, "Specifying a structural schema".
import {
  deepEqual,
  type FieldError,
  fieldErrorText,
  forbidden,
  invalid,
  isObject,
  type JsonValue,
  required,
} from "@triarch/apimachinery";
import type { Errors } from "./basics.ts";
import { combinations, propertiesOf, schemaAt, type SchemaNode, schemasAt } from "./crd-tree.ts";
import { patternProblem } from "@triarch/cel";

type Level = "root" | "item" | "field";

const missingType: Readonly<Record<Level, string>> = {
  root: "must not be empty at the root",
  item: "must not be empty for specified array items",
  field: "must not be empty for specified object fields",
};
const intOrString: JsonValue = [{ type: "integer" }, { type: "string" }];
/** Fields that are forbidden inside combinators, with their error messages. */
const structuralFields: readonly (readonly [field: string, text: string])[] = [
  ["type", "must be empty"],
  ["additionalProperties", "must be undefined"],
  ["default", "must be undefined"],
  ["title", "must be empty"],
  ["description", "must be empty"],
  ["nullable", "must be false"],
  ["x-kubernetes-preserve-unknown-fields", "must be false"],
  ["x-kubernetes-embedded-resource", "must be false"],
  ["x-kubernetes-int-or-string", "must be false"],
  ["x-kubernetes-list-map-keys", "must be empty"],
  ["x-kubernetes-list-type", "must be undefined"],
  ["x-kubernetes-map-type", "must be undefined"],
  ["x-kubernetes-validations", "must be empty"],
];

/** Returns all violations, sorted by message. */
export function structuralErrors(path: string, schema: SchemaNode): readonly FieldError[] {
  const errors: Errors = [];
  checkNode(errors, path, schema, "root");
  checkCompleteness(errors, [path, path], schema, schema);
  const texts = new Map(errors.map((error) => [error, fieldErrorText(error)]));
  return errors.toSorted((left, right) => ((texts.get(left) ?? "") < (texts.get(right) ?? "") ? -1 : 1));
}

function checkNode(errors: Errors, path: string, node: SchemaNode, level: Level): void {
  const { type = "", additionalProperties } = node;
  const items = schemaAt(node, "items");
  if (type === "array" && items === undefined) errors.push(required(`${path}.items`, "must be specified"));
  if (items !== undefined) checkNode(errors, `${path}.items`, items, "item");
  for (const [name, child] of propertiesOf(node)) checkNode(errors, `${path}.properties[${name}]`, child, "field");
  if (additionalProperties !== undefined && level === "root") {
    errors.push(forbidden(`${path}.additionalProperties`, "must not be used at the root"));
  }
  const values = schemaAt(node, "additionalProperties");
  if (values !== undefined) checkNode(errors, `${path}.additionalProperties`, values, "field");
  checkExtensions(errors, path, node);
  const skipsAnyOf = deepEqual(node["anyOf"], intOrString);
  const skipsFirst = deepEqual(schemasAt(node, "allOf")[0]?.["anyOf"], intOrString);
  checkValues(errors, path, node, { skipsAnyOf, skipsFirst });
  checkType(errors, path, node, level);
  checkObjectFields(errors, path, node, level);
}

function checkExtensions(errors: Errors, path: string, node: SchemaNode): void {
  if (node["x-kubernetes-int-or-string"] !== true) return;
  for (const field of ["x-kubernetes-preserve-unknown-fields", "x-kubernetes-embedded-resource"]) {
    if (node[field] === true) {
      errors.push(invalid(`${path}.${field}`, true, "must be false if x-kubernetes-int-or-string is true"));
    }
  }
}

function checkType(errors: Errors, path: string, node: SchemaNode, level: Level): void {
  const { type = "" } = node;
  const isEmbedded = node["x-kubernetes-embedded-resource"] === true;
  const isOpen = node["x-kubernetes-int-or-string"] === true || node["x-kubernetes-preserve-unknown-fields"] === true;
  if (isEmbedded && type !== "object") {
    const text = "must be object if x-kubernetes-embedded-resource is true";
    errors.push(type === "" ? required(`${path}.type`, text) : invalid(`${path}.type`, type, text));
  } else if (type === "" && !isOpen) errors.push(required(`${path}.type`, missingType[level]));
  if (isEmbedded && node.additionalProperties !== undefined) {
    const text = "must not be used if x-kubernetes-embedded-resource is set";
    errors.push(forbidden(`${path}.additionalProperties`, text));
  }
  if (level === "root" && type !== "" && type !== "object") {
    errors.push(invalid(`${path}.type`, type, "must be object at the root"));
  }
  const keepsAll = node["x-kubernetes-preserve-unknown-fields"] === true;
  if (isEmbedded && !keepsAll && propertiesOf(node).length === 0) {
    const text =
      "must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields";
    errors.push(required(`${path}.properties`, text));
  }
}

/** Kubernetes defines kind, apiVersion and metadata. A schema may only repeat their types and restrict the name. */
function checkObjectFields(errors: Errors, path: string, node: SchemaNode, level: Level): void {
  const isResource = level === "root" || node["x-kubernetes-embedded-resource"] === true;
  if (!isResource) return;
  const fields = new Map(propertiesOf(node));
  for (const [name, type] of [
    ["kind", "string"],
    ["apiVersion", "string"],
    ["metadata", "object"],
  ] as const) {
    const field = fields.get(name);
    const found = field?.type ?? "";
    if (field !== undefined && found !== type) {
      errors.push(invalid(`${path}.properties[${name}].type`, found, `must be ${type}`));
    }
  }
  const metadata = fields.get("metadata");
  if (level !== "root" || metadata === undefined) return;
  const inside = propertiesOf(metadata).map(([name]) => name);
  const isAllowed = inside.every((name) => name === "name" || name === "generateName");
  const others = Object.entries(metadata).filter(
    ([key, value]) => !["type", "default", "properties"].includes(key) && value !== false && value !== "",
  );
  if (isAllowed && others.length === 0) return;
  const text = "must not specify anything other than name and generateName, but metadata is implicitly specified";
  errors.push(forbidden(`${path}.properties[metadata]`, text));
}

interface Skipped {
  /** The node's `anyOf` is the allowed pattern for int-or-string. */
  readonly skipsAnyOf: boolean;
  /** That pattern is in the first element of `allOf`. */
  readonly skipsFirst: boolean;
}

const nothingSkipped: Skipped = { skipsAnyOf: false, skipsFirst: false };

function checkValues(errors: Errors, path: string, node: SchemaNode, { skipsAnyOf, skipsFirst }: Skipped): void {
  for (const combination of combinations) {
    if (combination === "anyOf" && skipsAnyOf) continue;
    schemasAt(node, combination).forEach((part, i) => {
      const skipped = combination === "allOf" && i === 0 && skipsFirst;
      checkNested(errors, `${path}.${combination}[${i}]`, part, { skipsAnyOf: skipped, skipsFirst: false });
    });
  }
  const not = schemaAt(node, "not");
  if (not !== undefined) checkNested(errors, `${path}.not`, not, nothingSkipped);
  const pattern = node["pattern"];
  const problem = typeof pattern === "string" && pattern !== "" ? patternProblem(pattern) : undefined;
  if (problem === undefined) return;
  errors.push(invalid(`${path}.pattern`, pattern, `must be a valid regular expression, but isn't: ${problem}`));
}

/** Validates a branch of a combinator, which may only constrain values. */
function checkNested(errors: Errors, path: string, node: SchemaNode, skipped: Skipped): void {
  checkValues(errors, path, node, skipped);
  const items = schemaAt(node, "items");
  if (items !== undefined) checkNested(errors, `${path}.items`, items, nothingSkipped);
  for (const [name, child] of propertiesOf(node)) {
    checkNested(errors, `${path}.properties[${name}]`, child, nothingSkipped);
    if (name === "metadata") {
      errors.push(forbidden(`${path}.properties[metadata]`, "must not be specified in a nested context"));
    }
  }
  for (const [field, text] of structuralFields) {
    const value = node[field];
    const isVoid =
      value === undefined || value === false || value === "" || (Array.isArray(value) && value.length === 0);
    const isAbsent = isVoid && !((value === false || value === "" || Array.isArray(value)) && field === "default");
    if (!isAbsent) errors.push(forbidden(`${path}.${field}`, `${text} to be structural`));
  }
}

type Paths = readonly [structure: string, condition: string];

/** Fields that the root's combinators constrain must also be declared in the schema itself. */
function checkCompleteness(errors: Errors, [path, at]: Paths, conditions: SchemaNode, node: SchemaNode): void {
  for (const combination of combinations) {
    schemasAt(conditions, combination).forEach((part, i) => {
      checkPart(errors, [path, `${at}.${combination}[${i}]`], part, node);
    });
  }
  const not = schemaAt(conditions, "not");
  if (not !== undefined) checkPart(errors, [path, `${at}.not`], not, node);
}

function checkPart(errors: Errors, [path, at]: Paths, part: SchemaNode, node: SchemaNode | undefined): void {
  if (node === undefined) {
    errors.push(required(path, `because it is defined in ${at}`));
    return;
  }
  checkCompleteness(errors, [path, at], part, node);
  const items = schemaAt(part, "items");
  if (items !== undefined) checkPart(errors, [`${path}.items`, `${at}.items`], items, schemaAt(node, "items"));
  const known = new Map(propertiesOf(node));
  for (const [name, child] of propertiesOf(part)) {
    const field = `properties[${name}]`;
    checkPart(errors, [`${path}.${field}`, `${at}.${field}`], child, known.get(name));
  }
}

/** Returns the message for the first unsupported OpenAPI feature. With one, the structural checks are skipped. */
export function unsupportedProblem(node: SchemaNode): string | undefined {
  const unsupported = ["id", "$schema", "$ref", "patternProperties", "dependencies", "additionalItems", "definitions"];
  const field = unsupported.find((name) => node[name] !== undefined);
  if (field !== undefined) return `OpenAPIV3Schema '${field === "$schema" ? "schema" : field}' is not supported`;
  if (Array.isArray(node.items)) return "OpenAPIV3Schema 'items' must be a schema, but is an array";
  if (node["x-kubernetes-preserve-unknown-fields"] === false) {
    return "internal error: 'x-kubernetes-preserve-unknown-fields' must be true or undefined";
  }
  const inner = [node["items"], node["additionalProperties"], node["not"]].filter(isObject) as readonly SchemaNode[];
  const parts = combinations.flatMap((combination) => schemasAt(node, combination));
  const children = propertiesOf(node).map(([, child]) => child);
  for (const child of [...inner, ...parts, ...children]) {
    const problem = unsupportedProblem(child);
    if (problem !== undefined) return problem;
  }
  return undefined;
}
