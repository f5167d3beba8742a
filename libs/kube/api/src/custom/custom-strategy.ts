// Prepares custom resources and validates them against their schema, list types and CEL rules. Validation ratchets: a
// value that was already invalid is accepted if it did not change.
// Source: Kubernetes' strategy for custom resources.
import {
  carryField,
  childOf,
  deepEqual,
  type FieldError,
  generationOf,
  invalid,
  type JsonObject,
  type JsonValue,
  withTypedCache,
  labelKey,
  objectAt,
  ownField,
  withoutErrorBudget,
} from "@triarch/apimachinery";
import { finish, type Stages } from "../stages.ts";
import { defineStrategy, keepMetadata } from "../kinds/generic.ts";
import type { KindStrategy, StagedValidation } from "../schema/strategy.ts";
import type { Errors } from "../validation/basics.ts";
import { validateBounded } from "../validation/bounded-validation.ts";
import { goValueText } from "../patch/patch-error.ts";
import type { SchemaNode } from "../validation/crd-tree.ts";
import { withSchemaBudget } from "../validation/schema-budget.ts";
import { checkSchemaValue, type ValuePlace } from "../validation/schema-values.ts";
import { evaluateRules } from "../validation/custom-rules.ts";
import { type RuleTree, ruleTreeOf } from "../validation/rule-tree.ts";
import { type CustomScale, scaleAccess, scaleErrors } from "./custom-scale.ts";
import { embeddedErrors } from "./embedded-resources.ts";
import { parseJsonPath } from "./json-path.ts";
import { listTypeErrors } from "./list-types.ts";

export interface CustomRules {
  readonly schema: SchemaNode;
  readonly namespaced: boolean;
  readonly hasStatus: boolean;
  readonly scale: CustomScale | undefined;
  /** The fields that field selectors may use, such as `.spec.color`. */
  readonly selectablePaths: readonly string[];
  /** The selectable fields of all versions, because objects are indexed once. */
  readonly indexedPaths: readonly string[];
}

/** CEL rules are not evaluated on an object that has errors of these types. */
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
    if (tree === null) tree = ruleTreeOf(schema, true);
    return tree;
  };
  const ratcheted = new WeakMap<JsonObject, readonly string[]>();
  function* ruleErrors(compiled: RuleTree, object: JsonObject, old?: JsonObject): Stages<readonly FieldError[]> {
    const verdict = yield* evaluateRules(compiled, object, old);
    ratcheted.set(object, verdict.warnings);
    return atRoot(verdict.errors);
  }
  /** Duplicates are allowed if the old object already had some. */
  const listErrors = (object: JsonObject, old?: JsonObject): readonly FieldError[] =>
    old === undefined || withoutErrorBudget(() => listTypeErrors(schema, old)).length === 0
      ? listTypeErrors(schema, object)
      : [];
  const ownErrors = (target: "main" | "status", object: JsonObject, old?: JsonObject): readonly FieldError[] =>
    target === "status" && old !== undefined
      ? [...statusErrors(schema, object, old), ...scaleErrors(scale, object, false), ...listErrors(object, old)]
      : [
          ...schemaErrors(schema, object, old),
          ...scaleErrors(scale, object, true),
          ...embeddedErrors(schema, object),
          ...listErrors(object, old),
        ];
  const validateInStages = (target: "main" | "status", object: JsonObject, old?: JsonObject): StagedValidation => {
    const own = atRoot(
      validateBounded(() =>
        withTypedCache(old === undefined ? [object] : [object, old], () => ownErrors(target, object, old)),
      ),
    );
    const ofMetadata = validateBounded(() => {
      if (old === undefined) return common.validateCreate(object, { nowMs: 0 });
      return target === "status" ? common.validateStatusUpdate(object, old) : common.validateUpdate(object, old);
    });
    const errors = [...ofMetadata, ...own];
    const compiled = ruleTree();
    if (compiled === undefined) return { errors };
    // Errors in the metadata block the rules of a new object only.
    const isBlocked = (old === undefined ? errors : own).some(({ type }) => blocking.has(type));
    if (isBlocked) return { errors: [...errors, ...atRoot([notAllChecked])] };
    return { errors, rules: ruleErrors(compiled, object, old) };
  };
  const fieldName = (path: string): string => path.replace(/^\./, "");
  const indexed = indexedPaths.map((path) => ({ name: fieldName(path), path: parseJsonPath(path) }));
  const common = defineStrategy({
    repeatsErrors: true,
    namespaced,
    anyFinalizer: true,
    allowUnconditionalUpdate: false,
    ...(hasStatus ? { initialStatus: {} } : {}),
    prepareStatusUpdate: keepMetadata,
    selectorFields: selectablePaths.map(fieldName),
    selectorValues: (object) =>
      Object.fromEntries(indexed.map(({ name, path }) => [name, shownValue(path.find(object)[0])])),
    warnings: (object, old) => [...finalizerWarnings(object, old), ...(ratcheted.get(object) ?? [])],
    ...(scale === undefined ? {} : { scale: scaleAccess(scale) }),
  });
  return {
    ...common,
    validateInStages,
    validateCreate: (object) => allErrors(validateInStages("main", object)),
    validateUpdate: (next, old) => allErrors(validateInStages("main", next, old)),
    validateStatusUpdate: (next, old) => allErrors(validateInStages("status", next, old)),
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

function allErrors({ errors, rules }: StagedValidation): readonly FieldError[] {
  return rules === undefined ? errors : [...errors, ...finish(rules)];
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

/** Kubernetes reports the path of the root object as `<nil>`. */
function atRoot(errors: readonly FieldError[]): readonly FieldError[] {
  return errors.map((error) => (error.field === "" ? { ...error, field: "<nil>" } : error));
}

/** @throws StatusError 413 if validation exceeds its budget */
function checkedBySchema(errors: Errors, place: ValuePlace, node: SchemaNode, value: JsonValue): readonly FieldError[] {
  withSchemaBudget(() => checkSchemaValue(errors, place, node, value));
  return errors;
}

function schemaErrors(schema: SchemaNode, object: JsonObject, old: JsonObject | undefined): readonly FieldError[] {
  return checkedBySchema([], { root: "", path: "", name: "", old }, schema, object);
}

/** Validates only the status. Messages name its fields relative to the status. */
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
  const finalizersOf = (source: JsonObject | undefined): readonly JsonValue[] => {
    const found = objectAt(source ?? {}, "metadata")?.["finalizers"];
    return Array.isArray(found) ? (found as readonly JsonValue[]) : [];
  };
  const before = new Set(finalizersOf(old));
  const added = finalizersOf(object).filter(
    (finalizer): finalizer is string => typeof finalizer === "string" && !before.has(finalizer),
  );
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
