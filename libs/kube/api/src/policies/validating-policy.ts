// Compiles a ValidatingAdmissionPolicy, and evaluates it against a request for one binding and one parameter.
import {
  type JsonObject,
  objectAt,
  textAt,
  type ValidatingAdmissionPolicy,
  type ValidatingAdmissionPolicySpec,
} from "@triarch/apimachinery";
import { type Stages } from "../stages.ts";
import { type CelType, type CelValue, dyn, isError } from "@triarch/cel";
import { admissionScope, type ScopeOptions } from "../validation/admission-cel.ts";
import { type Sparse, sparse } from "../validation/sparse.ts";
import {
  BudgetError,
  compileExpression,
  compileStage,
  conditionsCostMax,
  type Expression,
  type ExpressionInput,
  ExpressionRun,
  type NamedExpression,
  policyCostMax,
} from "./expressions.ts";
import type { MatchCriteria } from "./subject.ts";

const messageBytesMax = 5 * 1024;

interface CompiledValidation {
  readonly condition: Expression;
  readonly message: string;
  readonly messageExpression: Expression | undefined;
  readonly reason: string;
}

/** The parts that validating and mutating policies share. */
export interface CommonPolicy {
  readonly name: string;
  readonly criteria: MatchCriteria;
  /** True for `failurePolicy: Ignore`, with which an evaluation error admits the request. */
  readonly ignoresErrors: boolean;
  readonly paramKind: { readonly apiVersion: string; readonly kind: string } | undefined;
  readonly conditions: readonly NamedExpression[];
  readonly variables: readonly NamedExpression[];
}

export interface CompiledPolicy extends CommonPolicy {
  readonly validations: readonly CompiledValidation[];
  readonly annotations: readonly NamedExpression[];
}

/** A validation that evaluated to false or to an error. */
export interface PolicyFailure {
  /** The index of the validation, or -1 if the failure belongs to none. */
  readonly index: number;
  readonly message: string;
  /** The reason for the response's status. */
  readonly reason: string;
}

export interface PolicyVerdict {
  readonly failures: readonly PolicyFailure[];
  /** Annotations for the audit event. */
  readonly annotations: ReadonlyMap<string, string>;
  /** Errors from evaluating audit annotations. They deny the request, regardless of the binding's actions. */
  readonly annotationErrors: readonly string[];
}

export function* compilePolicyInStages(policy: JsonObject): Stages<CompiledPolicy> {
  const { spec = {} } = sparse<ValidatingAdmissionPolicy>(policy);
  const { common, scope } = yield* compileCommon(textAt(objectAt(policy, "metadata"), "name"), spec);
  const [full, ofMessages] = [admissionScope(scope), admissionScope({ ...scope, withAuthorizer: false })];
  const validations: CompiledValidation[] = [];
  for (const { expression = "", message = "", messageExpression = "", reason } of spec.validations ?? []) {
    validations.push({
      condition: yield* compileStage(expression, full),
      message,
      messageExpression: messageExpression === "" ? undefined : yield* compileStage(messageExpression, ofMessages),
      reason: reason ?? "Invalid",
    });
  }
  const annotations: NamedExpression[] = [];
  for (const { key = "", valueExpression = "" } of spec.auditAnnotations ?? []) {
    annotations.push({ name: key, ...(yield* compileStage(valueExpression, full)) });
  }
  return { ...common, validations, annotations };
}

type CommonSpec = Sparse<
  Pick<
    ValidatingAdmissionPolicySpec,
    "failurePolicy" | "matchConditions" | "matchConstraints" | "paramKind" | "variables"
  >
>;

/** The returned `scope` is for compiling the policy's remaining expressions. */
export function* compileCommon(
  name: string,
  spec: CommonSpec,
): Stages<{ readonly common: CommonPolicy; readonly scope: ScopeOptions }> {
  const { paramKind, matchConstraints = {}, failurePolicy, matchConditions = [] } = spec;
  const withParams = paramKind !== undefined;
  const { variables, types } = yield* compileVariables(spec.variables ?? [], withParams);
  const conditions: NamedExpression[] = [];
  for (const condition of matchConditions) {
    yield;
    conditions.push(...compileConditions([condition], withParams));
  }
  const common: CommonPolicy = {
    name,
    criteria: matchConstraints,
    ignoresErrors: failurePolicy === "Ignore",
    paramKind: withParams ? { apiVersion: paramKind.apiVersion ?? "", kind: paramKind.kind ?? "" } : undefined,
    conditions,
    variables,
  };
  return { common, scope: { withParams, variables: types } };
}

interface NamedText {
  readonly name?: string;
  readonly expression?: string;
}

export function compileConditions(conditions: readonly NamedText[], withParams: boolean): readonly NamedExpression[] {
  return conditions.map(({ name = "", expression = "" }) => ({
    name,
    ...compileExpression(expression, admissionScope({ withParams })),
  }));
}

function* compileVariables(
  texts: readonly NamedText[],
  withParams: boolean,
): Stages<{ readonly variables: readonly NamedExpression[]; readonly types: ReadonlyMap<string, CelType> }> {
  const types = new Map<string, CelType>();
  const variables: NamedExpression[] = [];
  for (const { name = "", expression = "" } of texts) {
    const compiled = yield* compileStage(expression, admissionScope({ withParams, variables: types }));
    types.set(name, typeof compiled.program === "string" ? dyn : compiled.program.checked.type);
    variables.push({ name, ...compiled });
  }
  return { variables, types };
}

/** Evaluates match conditions. Returns false if any is false, even if others fail, and otherwise true or the errors. */
export function meetsConditions(conditions: readonly NamedExpression[], input: ExpressionInput): boolean | string {
  if (conditions.length === 0) return true;
  const run = new ExpressionRun({ ...input, variables: [] }, conditionsCostMax);
  try {
    const values = conditions.map((condition) => run.evaluate(condition));
    if (values.includes(false)) return false;
    const errors = [...new Set(values.filter(isError).map(({ message }) => message))];
    if (errors.length === 0) return true;
    return errors.length === 1 ? errors.join("") : `[${errors.join(", ")}]`;
  } catch (error) {
    if (error instanceof BudgetError) return error.message;
    throw error;
  }
}

/** Evaluates a policy, and yields before each validation and audit annotation. */
export function* evaluatePolicy(policy: CompiledPolicy, input: ExpressionInput): Stages<PolicyVerdict> {
  const isMet = meetsConditions(policy.conditions, input);
  if (typeof isMet === "string") return verdict(policy.ignoresErrors ? [] : [failure(-1, isMet)]);
  if (!isMet) return verdict([]);
  const run = new ExpressionRun({ ...input, variables: policy.variables }, policyCostMax);
  try {
    const found: PolicyFailure[] = [];
    for (const [i, validation] of policy.validations.entries()) {
      yield;
      const failed = evaluateValidation(policy, validation, i, run);
      if (failed !== undefined) found.push(failed);
    }
    return { ...verdict(found), ...(yield* annotate(policy, input)) };
  } catch (error) {
    if (error instanceof BudgetError) return verdict(policy.ignoresErrors ? [] : [failure(-1, error.message)]);
    throw error;
  }
}

function verdict(failures: readonly PolicyFailure[]): PolicyVerdict {
  return { failures, annotations: new Map(), annotationErrors: [] };
}

function failure(index: number, message: string, reason = "Invalid"): PolicyFailure {
  return { index, message, reason };
}

function evaluateValidation(
  { ignoresErrors }: CompiledPolicy,
  { condition, message, messageExpression, reason }: CompiledValidation,
  index: number,
  run: ExpressionRun,
): PolicyFailure | undefined {
  const value = run.evaluate(condition);
  if (value === true) return undefined;
  if (isError(value)) return ignoresErrors ? undefined : failure(index, value.message);
  const computed = messageExpression === undefined ? "" : usableMessage(run.evaluate(messageExpression));
  const text = [computed, message.trim(), `failed expression: ${condition.text.trim()}`].find(
    (candidate) => candidate !== "",
  );
  return failure(index, text ?? "", reason);
}

/** Returns an empty string unless the value is a single-line string within the size limit. */
function usableMessage(value: CelValue): string {
  const text = typeof value === "string" ? value.trim() : "";
  return text.includes("\n") || new TextEncoder().encode(text).length > messageBytesMax ? "" : text;
}

function* annotate(
  { annotations, variables, ignoresErrors }: CompiledPolicy,
  input: ExpressionInput,
): Stages<Pick<PolicyVerdict, "annotations" | "annotationErrors">> {
  const run = new ExpressionRun({ ...input, variables }, policyCostMax);
  const made = new Map<string, string>();
  const errors: string[] = [];
  for (const annotation of annotations) {
    yield;
    const value = run.evaluate(annotation);
    const text = typeof value === "string" ? value.trim() : "";
    if (isError(value) && !ignoresErrors) errors.push(value.message);
    else if (text !== "") made.set(annotation.name, text);
  }
  return { annotations: made, annotationErrors: errors };
}
