// How custom resources are prepared and judged: by their schema, its lists and rules. What was invalid already and did not
// change may stay. Source: Kubernetes' strategy for custom resources.
import {
  carryField,
  childOf,
  deepEqual,
  dns1123Subdomain,
  type FieldError,
  generationOf,
  invalid,
  type JsonObject,
  type JsonValue,
  labelKey,
  objectAt,
  ownField,
  validateObjectMeta,
  withoutErrorBudget,
} from "@triarch/apimachinery";
import { defineStrategy, keepMetadata } from "../kinds/generic.ts";
import type { KindStrategy } from "../kinds/strategy.ts";
import type { Errors } from "../validation/basics.ts";
import { goValueText } from "../patch/patch-error.ts";
import type { SchemaNode } from "../validation/crd-tree.ts";
import { withSchemaBudget } from "../validation/schema-budget.ts";
import { withCompileBudget } from "@triarch/cel";
import { checkSchemaValue, type ValuePlace } from "../validation/schema-values.ts";
import { compileRules, judgeByRules, type RuleTree } from "./custom-rules.ts";
import { type CustomScale, scaleAccess, scaleErrors } from "./custom-scale.ts";
import { embeddedErrors } from "./embedded-resources.ts";
import { parseJsonPath } from "./json-path.ts";
import { listTypeErrors } from "./list-types.ts";

export interface CustomRules {
  readonly schema: SchemaNode;
  readonly namespaced: boolean;
  readonly hasStatus: boolean;
  readonly scale: CustomScale | undefined;
  /** `.spec.color`: fields that selectors may name. */
  readonly selectablePaths: readonly string[];
  /** Those of all versions: objects are indexed once. */
  readonly indexedPaths: readonly string[];
}

/** Where these are wrong, rules could say nothing that helps. */
const blocking: ReadonlySet<string> = new Set([
  "FieldValueNotSupported",
  "FieldValueRequired",
  "FieldValueTooLong",
  "FieldValueTooMany",
  "FieldValueTypeInvalid",
]);
const standardFinalizers = ["orphan", "foregroundDeletion", "kubernetes"];

export function customStrategy(rules: CustomRules): KindStrategy {
  const { schema, namespaced, hasStatus, scale, selectablePaths, indexedPaths } = rules;
  let tree: RuleTree | undefined | null = null;
  const ruleTree = (): RuleTree | undefined => {
    // The rules belong to the stored definition, not to the request that first needs them.
    if (tree === null) tree = withCompileBudget(Infinity, () => compileRules(schema, true));
    return tree;
  };
  const metaRules = { namespaced, nameCheck: dns1123Subdomain, anyFinalizer: true };
  const ratcheted = new WeakMap<JsonObject, readonly string[]>();
  const withRules = (errors: readonly FieldError[], object: JsonObject, old?: JsonObject): readonly FieldError[] => {
    const compiled = ruleTree();
    if (compiled === undefined) return atRoot(errors);
    // What is wrong with the metadata of a new object counts too; it is told by others.
    const ofMetadata = old === undefined ? validateObjectMeta(object, metaRules) : [];
    if ([...ofMetadata, ...errors].some(({ type }) => blocking.has(type))) return atRoot([...errors, notAllChecked]);
    const verdict = judgeByRules(compiled, object, old);
    ratcheted.set(object, verdict.warnings);
    return atRoot([...errors, ...verdict.errors]);
  };
  /** What was there twice already may stay so. */
  const listErrors = (object: JsonObject, old?: JsonObject): readonly FieldError[] =>
    old === undefined || withoutErrorBudget(() => listTypeErrors(schema, old)).length === 0
      ? listTypeErrors(schema, object)
      : [];
  const judge = (object: JsonObject, old?: JsonObject): readonly FieldError[] =>
    withRules(
      [
        ...schemaErrors(schema, object, old),
        ...scaleErrors(scale, object, true),
        ...embeddedErrors(schema, object),
        ...listErrors(object, old),
      ],
      object,
      old,
    );
  const judgeStatus = (object: JsonObject, old: JsonObject): readonly FieldError[] =>
    withRules(
      [...statusErrors(schema, object, old), ...scaleErrors(scale, object, false), ...listErrors(object, old)],
      object,
      old,
    );
  const fieldName = (path: string): string => path.replace(/^\./, "");
  const indexed = indexedPaths.map((path) => ({ name: fieldName(path), path: parseJsonPath(path) }));
  const common = defineStrategy({
    namespaced,
    anyFinalizer: true,
    allowUnconditionalUpdate: false,
    ...(hasStatus ? { initialStatus: {} } : {}),
    prepareStatusUpdate: keepMetadata,
    validate: judge,
    validateStatus: judgeStatus,
    selectorFields: selectablePaths.map(fieldName),
    selectorValues: (object) =>
      Object.fromEntries(indexed.map(({ name, path }) => [name, shownValue(path.find(object)[0])])),
    warnings: (object, old) => [...finalizerWarnings(object, old), ...(ratcheted.get(object) ?? [])],
    ...(scale === undefined ? {} : { scale: scaleAccess(scale) }),
  });
  return {
    ...common,
    prepareForCreate: (object) => {
      if (hasStatus) Reflect.deleteProperty(object, "status");
      childOf(object, "metadata")["generation"] = 1;
    },
    prepareForUpdate: (next, old) => {
      if (hasStatus) carryField(next, old, "status");
      if (!deepEqual(withoutMetadata(next), withoutMetadata(old))) {
        childOf(next, "metadata")["generation"] = generationOf(old) + 1;
      }
    },
  };
}

const notAllChecked = invalid(
  "",
  null,
  "some validation rules were not checked because the object was invalid; correct the existing errors to complete validation",
);

function withoutMetadata({
  metadata: _metadata,
  kind: _kind,
  apiVersion: _apiVersion,
  ...rest
}: JsonObject): JsonObject {
  return rest;
}

/** The whole object has no path. */
function atRoot(errors: readonly FieldError[]): readonly FieldError[] {
  return errors.map((error) => (error.field === "" ? { ...error, field: "<nil>" } : error));
}

/** @throws StatusError 413 where validation would take too long */
function checkedBySchema(errors: Errors, place: ValuePlace, node: SchemaNode, value: JsonValue): readonly FieldError[] {
  withSchemaBudget(() => checkSchemaValue(errors, place, node, value));
  return errors;
}

function schemaErrors(schema: SchemaNode, object: JsonObject, old: JsonObject | undefined): readonly FieldError[] {
  return checkedBySchema([], { root: "", path: "", name: "", old }, schema, object);
}

/** The status alone; its fields are named as if it were the whole. */
function statusErrors(schema: SchemaNode, object: JsonObject, old: JsonObject): readonly FieldError[] {
  const status = ownField(object, "status");
  const node = ownField(schema.properties ?? {}, "status") as SchemaNode | undefined;
  if (status === undefined || node === undefined) return [];
  return checkedBySchema([], { root: "status", path: "status", name: "", old: ownField(old, "status") }, node, status);
}

function shownValue(value: JsonValue | undefined): string {
  if (value === undefined || value === null) return "";
  return goValueText(value);
}

function finalizerWarnings(object: JsonObject, old: JsonObject | undefined): readonly string[] {
  const finalizersOf = (one: JsonObject | undefined): readonly JsonValue[] => {
    const found = objectAt(one ?? {}, "metadata")?.["finalizers"];
    return Array.isArray(found) ? (found as readonly JsonValue[]) : [];
  };
  const before = new Set(finalizersOf(old));
  const added = finalizersOf(object).filter((one): one is string => typeof one === "string" && !before.has(one));
  return added.sort().flatMap((name) => {
    const start = `metadata.finalizers: ${JSON.stringify(name)}: `;
    const wrong = labelKey(name).map((text) => start + text);
    if (name.includes("/") || standardFinalizers.includes(name)) return wrong;
    const path = name.includes(".") ? " including a path (/)" : "";
    return [
      ...wrong,
      `${start}prefer a domain-qualified finalizer name${path} to avoid accidental conflicts with other finalizer writers`,
    ];
  });
}
