// Evaluates the CEL rules of a custom resource. `self` is the value at the rule's schema node, and `oldSelf` is its
// previous value. A transition rule runs only if there is an old value, unless it sets `optionalOldSelf`. Other rules
// ratchet: a failure on an unchanged value is only a warning.
import {
  type CelProgram,
  type CelValue,
  evaluateCel,
  fromJson,
  isError,
  step,
  type Variables,
  type CelError,
} from "@triarch/cel";
import {
  areWorkLimitsRaised,
  causesMax,
  duplicate,
  type FieldError,
  fieldErrorsMax,
  fieldErrorText,
  forbidden,
  invalid,
  invalidAltogether,
  isList,
  isObject,
  type JsonObject,
  type JsonValue,
  requestEntityTooLarge,
  required,
  StatusError,
  textAt,
  withoutErrorBudget,
} from "@triarch/apimachinery";
import { finish, type Stages } from "../stages.ts";
import { compileBounded } from "./bounded-validation.ts";
import { Correlation } from "./correlation.ts";
import { type CompiledRule, compileRule, type Rule, type RuleTree } from "./rule-tree.ts";

const ruleCostMax = 1_000_000;
const objectCostMax = 10_000_000;
/** Evaluation may pause after the rule that uses up this many steps, which is about 10 ms. */
const stageStepsMax = 200_000;
/** One rule cannot pause. Beyond this, it must run on a thread that serves no other requests. */
const sharedRuleStepsMax = 600_000;
/** What visiting a value, starting a rule, and compiling one and each of its characters count towards a stage. */
const stepsPerValue = 20;
const stepsPerRun = 20;
const stepsPerCompilation = 10_000;
const stepsPerCharacter = 100;
const messageBytesMax = 5 * 1024;
const outOfBudget: CelError = {
  kind: "error",
  message: "validation failed due to running out of cost budget, no further validation rules will be run",
};

export interface RuleVerdict {
  readonly errors: readonly FieldError[];
  /** Failures on values that did not change. */
  readonly warnings: readonly string[];
}

/**
 * Cheap rules run in one stage. Cost: at most `objectCostMax` CEL units.
 *
 * @param old undefined for a new object
 */
export function* evaluateRules(tree: RuleTree, object: JsonObject, old: JsonObject | undefined): Stages<RuleVerdict> {
  const evaluator = new RuleEvaluator();
  yield* evaluator.visit(tree, "", { value: object, old, isInherited: false });
  return evaluator;
}

/** Evaluates the rules on a default, first as an unchanged value and then as a new one. */
export function validateDefault(tree: RuleTree, path: string, value: JsonValue): readonly FieldError[] {
  const errorsFrom = (old: JsonValue | undefined): readonly FieldError[] => {
    const evaluator = new RuleEvaluator(true);
    finish(evaluator.visit(tree, path, { value, old, isInherited: false }));
    return evaluator.errors;
  };
  const kept = errorsFrom(value);
  return kept.length > 0 ? kept : errorsFrom(undefined);
}

interface Subject {
  readonly value: JsonValue;
  readonly old: JsonValue | undefined;
  /** Whether a correlated ancestor is unchanged. */
  readonly isInherited: boolean;
}

class RuleEvaluator implements RuleVerdict {
  readonly errors: FieldError[] = [];
  readonly warnings: string[] = [];
  readonly #isOfDefault: boolean;
  #costLeft = objectCostMax;
  #stageSteps = 0;

  /** @param isOfDefault a default does not ratchet, and its rules are compiled within the budget of their definition */
  constructor(isOfDefault = false) {
    this.#isOfDefault = isOfDefault;
  }

  get #isStopped(): boolean {
    return this.#costLeft < 0 || this.errors.length > fieldErrorsMax;
  }

  *visit(tree: RuleTree, path: string, { value, old, isInherited }: Subject): Stages<void> {
    if (value === null || this.#isStopped) return;
    if (this.#endsStage(stepsPerValue)) yield;
    const correlation = new Correlation(tree.node, value, old);
    const isRatcheted = !this.#isOfDefault && (isInherited || correlation.isUnchanged);
    if (tree.rules.length > 0) yield* this.#evaluate(tree, path, correlation, isRatcheted);
    for (const part of tree.also) yield* this.visit(part, path, { value, old, isInherited });
    if (isList(value) && tree.items !== undefined) {
      for (const [i, item] of value.entries()) {
        yield* this.visit(tree.items, `${path}[${i}]`, {
          value: item,
          old: correlation.item(tree.node, item),
          isInherited: isRatcheted,
        });
      }
    }
    if (!isObject(value)) return;
    for (const [name, field] of Object.entries(value)) {
      const known = tree.fields.get(name);
      const inner = known ?? tree.values;
      if (inner === undefined || field === undefined) continue;
      const at = known === undefined ? `${path}[${name}]` : path === "" ? name : `${path}.${name}`;
      yield* this.visit(inner, at, { value: field, old: correlation.field(name), isInherited: isRatcheted });
    }
  }

  *#evaluate(
    { node, shape, rules }: RuleTree,
    path: string,
    { value, old }: Correlation,
    isRatcheted: boolean,
  ): Stages<void> {
    const self = fromJson(value, shape.type);
    const oldSelf = old === undefined || old === null ? undefined : fromJson(old, shape.type);
    const { type = "" } = node;
    for (const entry of rules) {
      if (this.#isStopped) return;
      if (this.#endsStage(stepsPerRun)) yield;
      const compiled = entry.compiled ?? (yield* this.#compile(entry, shape));
      const { rule, program, usesOld } = compiled;
      const isOptional = rule["optionalOldSelf"] === true;
      if (usesOld && oldSelf === undefined && !isOptional) continue;
      if (typeof program === "string") {
        this.errors.push(invalid(path, type, `rule compile error: compilation failed: ${program}`));
        continue;
      }
      const optional: CelValue = { kind: "optional", ...(oldSelf === undefined ? {} : { value: oldSelf }) };
      const variables: Variables = (name) => (name === "self" ? self : isOptional ? optional : oldSelf);
      const result = this.#run(program, variables);
      if (result === true) continue;
      if (isError(result)) {
        this.errors.push(invalid(path, type, this.#failure(result, rule)));
        continue;
      }
      const message = this.#message(compiled, variables);
      const error = (): FieldError =>
        errorOf(rule, `${path}${textAt(rule, "fieldPath")}`.replace(/^\./, ""), message, value);
      if (!isRatcheted || usesOld) this.errors.push(error());
      else if (this.warnings.length < causesMax) this.warnings.push(fieldErrorText(withoutErrorBudget(error)));
    }
  }

  *#compile(entry: Rule, shape: RuleTree["shape"]): Stages<CompiledRule> {
    const { rule } = entry;
    const compiled = this.#isOfDefault ? compileRule(rule, shape) : compileBounded(() => compileRule(rule, shape));
    entry.compiled = compiled;
    const length = textAt(rule, "rule").length + textAt(rule, "messageExpression").length;
    if (this.#endsStage(stepsPerCompilation + length * stepsPerCharacter)) yield;
    return compiled;
  }

  #endsStage(steps: number): boolean {
    this.#stageSteps += steps;
    if (this.#stageSteps < stageStepsMax) return false;
    this.#stageSteps = 0;
    return true;
  }

  /** @throws StatusError 413 past `sharedRuleStepsMax` */
  #run(program: CelProgram, variables: Variables): CelValue {
    const stepsMax = areWorkLimitsRaised() ? Infinity : sharedRuleStepsMax;
    const { value, cost, steps } = evaluateCel(program, variables, ruleCostMax, stepsMax);
    if (steps > stepsMax)
      throw new StatusError(requestEntityTooLarge("a validation rule takes too long; shorten the object"));
    this.#stageSteps += steps;
    // A constant rule costs nothing in CEL's units, but evaluating it takes time.
    this.#costLeft -= Math.max(cost, 1);
    // The defaults of one schema also share a budget.
    step(Math.max(cost, steps));
    return this.#costLeft < 0 ? outOfBudget : value;
  }

  #failure(error: CelError, rule: JsonObject): string {
    const { code, message: why } = error;
    const text = shownRule(rule);
    if (error === outOfBudget) return why;
    if (code === "costLimit") {
      this.#costLeft = -1;
      return `'${why}': no further validation rules will be run due to call cost exceeds limit for rule: ${text}`;
    }
    if (code === "noOverload") {
      return `'${why}': call arguments did not match a supported operator, function or macro signature for rule: ${text}`;
    }
    return `${why} evaluating rule: ${text}`;
  }

  #message({ rule, message }: CompiledRule, variables: Variables): string {
    const made = message === undefined ? undefined : this.#run(message, variables);
    const text = typeof made === "string" ? made.trim() : "";
    const isUsable = text !== "" && !text.includes("\n") && new TextEncoder().encode(text).length <= messageBytesMax;
    if (isUsable) return text;
    return textAt(rule, "message") === "" ? `failed rule: ${shownRule(rule)}` : textAt(rule, "message").trim();
  }
}

function shownRule(rule: JsonObject): string {
  return (textAt(rule, "message") || textAt(rule, "rule")).trim();
}

function errorOf(rule: JsonObject, path: string, message: string, value: JsonValue): FieldError {
  const isScalar = !isObject(value) && !isList(value);
  switch (rule["reason"]) {
    case "FieldValueForbidden":
      return forbidden(path, message);
    case "FieldValueRequired":
      return required(path, message);
    case "FieldValueDuplicate":
      return { ...duplicate(path, value), detail: "", ...(isScalar ? {} : { hidesValue: true }) };
    default:
      return isScalar ? invalid(path, value, message) : invalidAltogether(path, message);
  }
}
