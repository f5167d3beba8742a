// Validates the OpenAPI v3 schema of a custom resource. It checks that the schema is structural (crd-structural.ts),
// that its defaults are valid, that it uses only supported features, and finally its CEL rules. Defaults and rules are
// checked only if the earlier checks pass.
import {
  areWorkLimitsRaised,
  type FieldError,
  forbidden,
  invalid,
  isList,
  isNumeric,
  isObject,
  notSupported,
  objectAt,
  ownField,
  required,
} from "@triarch/apimachinery";
import { withCompileBudget } from "@triarch/cel";
import { withSchemaBudget } from "./schema-budget.ts";
import type { Errors } from "./basics.ts";
import { celShape } from "./crd-cel-types.ts";
import { defaultErrors } from "./crd-defaults.ts";
import { checkListType } from "./crd-lists.ts";
import { checkRulePrograms, checkRuleTexts, RuleBudget, type RulePlace, rulesOf } from "./crd-rules.ts";
import { shownSchema } from "./crd-shown.ts";
import { structuralErrors, unsupportedProblem } from "./crd-structural.ts";
import { propertiesOf, schemaAt, type SchemaNode, schemasAt } from "./crd-tree.ts";
import { fieldOrEmptied } from "../structure/emptied.ts";

const typeNames = ["array", "boolean", "integer", "number", "object", "string"];
const unsupportedFields = ["id", "additionalItems", "patternProperties", "definitions", "dependencies", "$ref"];
const objectFields: ReadonlySet<string> = new Set(["metadata", "kind", "apiVersion"]);
/** With a status subresource, the root may not constrain the whole object. These fields are checked before the type. */
const namingFields = ["id", "$schema", "$ref"];
const wholeObjectFields =
  "nullable default enum maxProperties minProperties allOf oneOf anyOf not additionalProperties patternProperties dependencies additionalItems definitions x-kubernetes-embedded-resource x-kubernetes-int-or-string x-kubernetes-list-map-keys x-kubernetes-list-type x-kubernetes-map-type".split(
    " ",
  );
const rootFieldNames =
  "Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items Properties ExternalDocs Example XPreserveUnknownFields XValidations";

export interface SchemaOptions {
  /** Whether any version has a status subresource. */
  readonly hasStatus: boolean;
  /** Whether the schema equals the stored one. */
  readonly isUnchanged: boolean;
}

/** @param path the field path of the schema; `spec.validation.openAPIV3Schema` if all versions share it */
export function validateSchema(path: string, schema: SchemaNode, options: SchemaOptions): readonly FieldError[] {
  // A stored schema is exempt from the final limit on compilation.
  const validate = (): readonly FieldError[] => schemaErrors(path, schema, options);
  return options.isUnchanged && areWorkLimitsRaised() ? withCompileBudget(Infinity, validate) : validate();
}

function schemaErrors(path: string, schema: SchemaNode, options: SchemaOptions): readonly FieldError[] {
  const errors: Errors = [];
  if (options.hasStatus) checkRoot(errors, path, schema);
  if (schema.nullable === true) errors.push(forbidden(`${path}.nullable`, "nullable cannot be true at the root"));
  const unsupported = unsupportedProblem(schema);
  let budget: RuleBudget | undefined;
  if (unsupported === undefined) {
    const structural = withSchemaBudget(() => structuralErrors(path, schema));
    const found = structural.length > 0 ? structural : defaultErrors(path, schema);
    errors.push(...found);
    if (found.length === 0) budget = new RuleBudget();
  }
  const walk = new Walk(options.isUnchanged, budget);
  walk.visit(path, schema, { isRoot: true, checksRules: budget !== undefined, count: 1 });
  errors.push(...walk.schemaErrors, ...walk.ruleErrors);
  if (errors.length === 0 && unsupported !== undefined) errors.push(invalid(path, "", unsupported));
  return [...errors, ...(budget?.errors(path) ?? [])];
}

function checkRoot(errors: Errors, path: string, schema: SchemaNode): void {
  const { type = "" } = schema;
  const hasAny = (names: readonly string[]): boolean => names.some((name) => isSpecified(name, ownField(schema, name)));
  if (!hasAny(namingFields) && type !== "" && type !== "object") {
    const text = 'only "object" is allowed as the type at the root of the schema if the status subresource is enabled';
    errors.push(invalid(`${path}.type`, type, text));
    return;
  }
  if (!hasAny([...namingFields, ...wholeObjectFields])) return;
  const text = `only [${rootFieldNames}] fields are allowed at the root of the schema if the status subresource is enabled`;
  errors.push(invalid(path, shownSchema(schema), text));
}

/** Reports whether a field differs from Go's zero value. `additional…: false` counts as set. */
function isSpecified(name: string, value: unknown): boolean {
  return value === false ? name.startsWith("additional") : value !== undefined && value !== null && value !== "";
}

/** The context that a node inherits from its ancestors. */
interface Place {
  readonly isRoot: boolean;
  /** Whether CEL rules are compiled here. They are not inside combinators or in a schema that is not structural. */
  readonly checksRules: boolean;
  readonly count: number | undefined;
  readonly unfollowed?: string;
  readonly isInsideMeta?: boolean;
  /** If set, defaults are forbidden here, and this is the reason for the error message. */
  readonly noDefaults?: string;
}

class Walk {
  readonly schemaErrors: FieldError[] = [];
  readonly ruleErrors: FieldError[] = [];
  readonly #isUnchanged: boolean;
  readonly #budget: RuleBudget | undefined;

  constructor(isUnchanged: boolean, budget: RuleBudget | undefined) {
    this.#isUnchanged = isUnchanged;
    this.#budget = budget;
  }

  visit(path: string, node: SchemaNode, place: Place): void {
    const errors = this.schemaErrors;
    const before = errors.length;
    checkSupported(errors, path, node, place);
    this.#visitChildren(path, node, place);
    if (node["x-kubernetes-preserve-unknown-fields"] === false) {
      errors.push(invalid(`${path}.x-kubernetes-preserve-unknown-fields`, false, "must be true or undefined"));
    }
    checkMapType(errors, path, node);
    checkListType(errors, path, node);
    checkRuleTexts(errors, path, node);
    const { checksRules, isRoot, count, unfollowed } = place;
    if (errors.length > before || this.#budget === undefined || !checksRules || rulesOf(node).length === 0) return;
    const shape = celShape(node, isRoot || node["x-kubernetes-embedded-resource"] === true);
    if (shape === undefined) return;
    const rulePlace: RulePlace = { budget: this.#budget, count, unfollowed, isUnchanged: this.#isUnchanged };
    checkRulePrograms(this.ruleErrors, path, node, { shape, place: rulePlace });
  }

  #visitChildren(path: string, node: SchemaNode, place: Place): void {
    const { unfollowed, isInsideMeta = false } = place;
    const inherited: Place = { ...place, isRoot: false, count: countInside(node, place.count) };
    const combined: Place = { ...inherited, checksRules: false };
    const values = schemaAt(node, "additionalProperties");
    const withoutDefaults = isInsideMeta
      ? { noDefaults: "inside additionalProperties applying to object metadata" }
      : {};
    if (
      node.additionalProperties !== undefined &&
      propertiesOf(node).length > 0 &&
      node.additionalProperties !== true
    ) {
      const text = "additionalProperties and properties are mutual exclusive";
      this.schemaErrors.push(forbidden(`${path}.additionalProperties`, text));
    }
    if (values !== undefined) {
      this.visit(`${path}.additionalProperties`, values, { ...inherited, ...withoutDefaults });
    }
    const isAtomic = node["x-kubernetes-map-type"] === "atomic";
    const isResource = place.isRoot || node["x-kubernetes-embedded-resource"] === true;
    for (const [name, child] of propertiesOf(node)) {
      const isMeta = isResource && objectFields.has(name);
      this.visit(`${path}.properties[${name}]`, child, {
        ...inherited,
        ...(isAtomic ? { unfollowed: unfollowed ?? path } : {}),
        ...(isMeta ? { isInsideMeta: true } : {}),
        ...(isMeta && place.isRoot ? { noDefaults: `in top-level ${name}` } : {}),
      });
    }
    const not = schemaAt(node, "not");
    if (not !== undefined) this.visit(`${path}.not`, not, combined);
    for (const combination of ["allOf", "oneOf", "anyOf"]) {
      schemasAt(node, combination).forEach((part, i) => this.visit(`${path}.${combination}[${i}]`, part, combined));
    }
    for (const field of ["definitions", "dependencies"]) {
      for (const [name, child] of Object.entries(objectAt(node, field) ?? {})) {
        if (isObject(child)) this.visit(`${path}.${field}[${name}]`, child, combined);
      }
    }
    // List items can be correlated with old ones only by their keys.
    const items = schemaAt(node, "items");
    const isFollowed = node["x-kubernetes-list-type"] === "map";
    const inItems: Place = { ...inherited, ...(isFollowed ? {} : { unfollowed: unfollowed ?? path }) };
    if (items !== undefined) this.visit(`${path}.items`, items, inItems);
    schemasAt(node, "items").forEach((item, i) => this.visit(`${path}.items[${i}]`, item, inItems));
  }
}

function countInside(node: SchemaNode, count: number | undefined): number | undefined {
  const isMap = node.type === "object" && node.additionalProperties !== undefined;
  if (!isMap && node.type !== "array") return count;
  const max = node[isMap ? "maxProperties" : "maxItems"];
  return count === undefined || !isNumeric(max) ? undefined : count * Math.max(Number(max), 0);
}

/** Rejects OpenAPI features that Kubernetes does not support. */
function checkSupported(errors: Errors, path: string, node: SchemaNode, place: Place): void {
  const { type = "" } = node;
  if (type !== "" && !typeNames.includes(type)) errors.push(notSupported(`${path}.type`, type, typeNames));
  if (node.default !== undefined && place.noDefaults !== undefined) {
    errors.push(forbidden(`${path}.default`, `must not be set ${place.noDefaults}`));
  }
  for (const field of unsupportedFields) {
    const value = field === "dependencies" ? fieldOrEmptied(node, field) : node[field];
    if (value !== undefined) errors.push(forbidden(`${path}.${field}`, `${field} is not supported`));
  }
  if (type === "null") {
    errors.push(forbidden(`${path}.type`, "type cannot be set to null, use nullable as an alternative"));
  }
  if (isList(node.items)) errors.push(forbidden(`${path}.items`, "items must be a schema object and not an array"));
  if (place.isInsideMeta === true && node["x-kubernetes-embedded-resource"] === true) {
    errors.push(forbidden(`${path}.x-kubernetes-embedded-resource`, "must not be used inside of resource meta"));
  }
  if (node["uniqueItems"] === true) {
    const text = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic";
    errors.push(forbidden(`${path}.uniqueItems`, text));
  }
}

function checkMapType(errors: Errors, path: string, node: SchemaNode): void {
  const mapType = node["x-kubernetes-map-type"];
  if (mapType === undefined || isObject(mapType)) return;
  const { type = "" } = node;
  if (type !== "object") {
    const text = "must be object if x-kubernetes-map-type is specified";
    errors.push(type === "" ? required(`${path}.type`, text) : invalid(`${path}.type`, type, text));
  }
  if (mapType !== "atomic" && mapType !== "granular") {
    errors.push(notSupported(`${path}.x-kubernetes-map-type`, mapType, ["atomic", "granular"]));
  }
}
