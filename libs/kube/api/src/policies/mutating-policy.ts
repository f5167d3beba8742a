// Applies a MutatingAdmissionPolicy to an object, for one binding and one parameter. No field manager owns the changes,
// so they persist only while the policy keeps making them.
import { configurationErrors, configurationErrorText } from "../apply/configuration-errors.ts";
import type { ApplyType } from "../schema/apply-schema.ts";
import { scopeOf } from "../apply/managed-scope.ts";
import { mergeConfiguration } from "../apply/merge.ts";
import { isError, toJson } from "@triarch/cel";
import {
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutatingAdmissionPolicy,
  objectAt,
  textAt,
} from "@triarch/apimachinery";
import { applyJsonPatch } from "../patch/json-patch.ts";
import { PatchError } from "../patch/patch-error.ts";
import type { ResourceInfo } from "../schema/resource-info.ts";
import { apiVersionOf } from "../schema/resources.ts";
import { admissionScope } from "../validation/admission-cel.ts";
import { sparse } from "../validation/sparse.ts";
import {
  BudgetError,
  compileStage,
  type Expression,
  type ExpressionInput,
  ExpressionRun,
  type NamedExpression,
  policyCostMax,
  type StepAllowance,
  stepAllowance,
} from "./expressions.ts";
import { type Stages } from "../stages.ts";
import { type CommonPolicy, compileCommon, meetsConditions } from "./validating-policy.ts";

export interface MutatingPolicy extends CommonPolicy {
  readonly mutations: readonly (Expression & { readonly isJsonPatch: boolean })[];
  /** Whether the policy is reinvoked after other plugins change the object. */
  readonly isRepeated: boolean;
}

export function* compileMutatingPolicyInStages(policy: JsonObject): Stages<MutatingPolicy> {
  const { spec = {} } = sparse<MutatingAdmissionPolicy>(policy);
  const { common, scope } = yield* compileCommon(textAt(objectAt(policy, "metadata"), "name"), spec);
  const mutations: MutatingPolicy["mutations"][number][] = [];
  for (const { patchType, applyConfiguration, jsonPatch } of spec.mutations ?? []) {
    const isJsonPatch = patchType === "JSONPatch";
    const { expression = "" } = (isJsonPatch ? jsonPatch : applyConfiguration) ?? {};
    mutations.push({
      isJsonPatch,
      ...(yield* compileStage(expression, admissionScope({ ...scope, withPatches: true }))),
    });
  }
  return { ...common, mutations, isRepeated: spec.reinvocationPolicy === "IfNeeded" };
}

/** Returns the mutated object, which is not yet canonical, or an error message. */
export function mutateByPolicy(policy: MutatingPolicy, input: ExpressionInput): JsonObject | string {
  const { object } = input.subject;
  const isMet = meetsConditions(policy.conditions, input);
  if (object === undefined || isMet === false) return object ?? {};
  if (typeof isMet === "string") return isMet;
  let current = object;
  const allowance = stepAllowance(input);
  for (const mutation of policy.mutations) {
    const subject = { ...input.subject, object: current };
    const next = mutate(mutation, { ...input, subject, variables: policy.variables }, current, allowance);
    if (typeof next === "string") return next;
    current = next;
  }
  return current;
}

function mutate(
  mutation: MutatingPolicy["mutations"][number],
  input: ExpressionInput & { readonly variables: readonly NamedExpression[] },
  object: JsonObject,
  allowance: StepAllowance,
): JsonObject | string {
  try {
    const value = new ExpressionRun(input, policyCostMax, allowance).evaluate(mutation);
    if (isError(value)) return value.message;
    const made = toJson(value);
    if (made === undefined) return "the expression evaluated to a type that could not marshal to JSON";
    return mutation.isJsonPatch ? patched(object, made) : merged(input.resource, object, made);
  } catch (error) {
    if (error instanceof BudgetError) return error.message;
    throw error;
  }
}

function patched(object: JsonObject, patch: JsonValue): JsonObject | string {
  try {
    return applyJsonPatch(object, patch);
  } catch (error) {
    if (!(error instanceof PatchError)) throw error;
    // A failed `test` operation means that the patch is skipped.
    return error.isFailedTest ? object : `JSON Patch: ${error.patchCause}`;
  }
}

function merged(resource: ResourceInfo, object: JsonObject, made: JsonValue): JsonObject | string {
  const config = { ...(isObject(made) ? made : {}), apiVersion: apiVersionOf(resource), kind: resource.kind };
  const { type } = scopeOf({ resource, subresource: "" });
  const errors = configurationErrors(type, config);
  if (errors.length > 0) {
    return `error applying patch: failed to convert patch object to typed object: ${configurationErrorText(errors)}`;
  }
  const atomic = atomicParts(type, config, "");
  if (atomic.length === 0) return mergeConfiguration(type, object, config);
  const why = `may not mutate atomic arrays, maps or structs: ${atomic.join(", ")}`;
  return `error applying patch: invalid ApplyConfiguration: ${why}`;
}

/** Returns the paths of atomic values. Merging would replace them entirely, losing the fields that the policy omits. */
function atomicParts(type: ApplyType, value: JsonValue | undefined, path: string): readonly string[] {
  if (type.kind === "list" && isList(value)) {
    if (type.relation === "atomic") return [path];
    return value.flatMap((item, i) => atomicParts(type.items, item, `${path}[${i}]`));
  }
  if (type.kind !== "map" || !isObject(value)) return [];
  if (type.atomic) return [path];
  return Object.entries(value).flatMap(([name, field]) => {
    const inner = type.fields.get(name) ?? type.values;
    return inner === undefined ? [] : atomicParts(inner, field, `${path}.${name}`);
  });
}
