// Evaluates the CEL rules of a custom resource. `self` is the value at the rule's schema node, and `oldSelf` is its
// previous value. A transition rule runs only if there is an old value, unless it sets `optionalOldSelf`. Other rules
// ratchet: a failure on an unchanged value is only a warning.
import {
  type CelProgram,
  type CelValue,
  compileCel,
  evaluateCel,
  fromJson,
  isError,
  optionalOf,
  step,
  type Variables,
} from "@triarch/cel";
import {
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
  required,
  textAt,
  withoutErrorBudget,
} from "@triarch/apimachinery";
import { finish, type Stages } from "../stages.ts";
import { Correlation } from "./correlation.ts";
import { type CelShape, celShape } from "./crd-cel-types.ts";
import { rulesOf } from "./crd-rules.ts";
import { propertiesOf, schemaAt, type SchemaNode, schemasAt } from "./crd-tree.ts";

const ruleCostMax = 1_000_000;
const objectCostMax = 10_000_000;
/** Evaluation may pause after the rule that uses up this much. */
const stageCostMax = 100_000;
const messageBytesMax = 5 * 1024;
const outOfBudget = "validation failed due to running out of cost budget, no further validation rules will be run";

interface CompiledRule {
  readonly rule: JsonObject;
  readonly program: CelProgram | string;
  readonly message: CelProgram | undefined;
  readonly usesOld: boolean;
}

/** The rules of a node and its descendants. Subtrees without rules are omitted. */
export interface RuleTree {
  readonly node: SchemaNode;
  readonly shape: CelShape;
  readonly rules: readonly CompiledRule[];
  readonly fields: ReadonlyMap<string, RuleTree>;
  readonly items: RuleTree | undefined;
  readonly values: RuleTree | undefined;
  /** The rules in `allOf`, which apply to the same value. */
  readonly also: readonly RuleTree[];
}

/** Cost: see `compileCel`; once for each version of a definition. */
export function compileRules(
  node: SchemaNode,
  isResource: boolean,
  structure: SchemaNode = node,
): RuleTree | undefined {
  if (isResource || structure !== node) return compileTree(node, isResource, structure);
  if (!knownTrees.has(node)) knownTrees.set(node, compileTree(node, false, node));
  return knownTrees.get(node);
}

/** Cached, because each default in a schema is validated by all rules below it. */
const knownTrees = new WeakMap<SchemaNode, RuleTree | undefined>();

function compileTree(node: SchemaNode, isResource: boolean, structure: SchemaNode): RuleTree | undefined {
  const shape = celShape(structure, isResource);
  if (shape === undefined) return undefined;
  const inner = (part: SchemaNode | undefined, whole: SchemaNode | undefined): RuleTree | undefined =>
    part === undefined || whole === undefined
      ? undefined
      : compileRules(part, whole["x-kubernetes-embedded-resource"] === true, whole);
  const fields = new Map(
    propertiesOf(node).flatMap(([name, child]) => {
      const tree = inner(child, structure.properties?.[name]);
      return tree === undefined ? [] : [[name, tree] as const];
    }),
  );
  const [items, values] = (["items", "additionalProperties"] as const).map((field) =>
    inner(schemaAt(node, field), schemaAt(structure, field)),
  );
  const also = schemasAt(node, "allOf").flatMap((part) => compileRules(part, isResource, structure) ?? []);
  const rules = rulesOf(node)
    .filter((rule) => textAt(rule, "rule").trim() !== "")
    .map((rule) => compileRule(rule, shape));
  const isBare = rules.length + fields.size + also.length === 0 && items === undefined && values === undefined;
  return isBare ? undefined : { node: structure, shape, rules, fields, items, values, also };
}

function compileRule(rule: JsonObject, { type }: CelShape): CompiledRule {
  const old = rule["optionalOldSelf"] === true ? optionalOf(type) : type;
  const scope = {
    variables: new Map([
      ["self", type],
      ["oldSelf", old],
    ]),
  };
  const program = compileCel(textAt(rule, "rule"), scope);
  const text = textAt(rule, "messageExpression");
  const message = text === "" ? undefined : compileCel(text, scope);
  return {
    rule,
    program,
    message: typeof message === "string" ? undefined : message,
    usesOld: typeof program !== "string" && program.checked.names.has("oldSelf"),
  };
}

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
    const evaluator = new RuleEvaluator(false);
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
  readonly #allowsRatcheting: boolean;
  #costLeft = objectCostMax;
  #stageEndsAtCostLeft = objectCostMax - stageCostMax;

  /** @param allowsRatcheting whether failures on unchanged values are only warnings */
  constructor(allowsRatcheting = true) {
    this.#allowsRatcheting = allowsRatcheting;
  }

  get #isStopped(): boolean {
    return this.#costLeft < 0 || this.errors.length > fieldErrorsMax;
  }

  *visit(tree: RuleTree, path: string, { value, old, isInherited }: Subject): Stages<void> {
    if (value === null || this.#isStopped) return;
    const correlation = new Correlation(tree.node, value, old);
    const isRatcheted = this.#allowsRatcheting && (isInherited || correlation.isUnchanged);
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
    for (const compiled of rules) {
      if (this.#isStopped) return;
      if (this.#costLeft < this.#stageEndsAtCostLeft) {
        this.#stageEndsAtCostLeft = this.#costLeft - stageCostMax;
        yield;
      }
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
        this.errors.push(invalid(path, type, this.#failure(result.message, rule)));
        continue;
      }
      const message = this.#message(compiled, variables);
      const error = (): FieldError =>
        errorOf(rule, `${path}${textAt(rule, "fieldPath")}`.replace(/^\./, ""), message, value);
      if (!isRatcheted || usesOld) this.errors.push(error());
      else if (this.warnings.length < causesMax) this.warnings.push(fieldErrorText(withoutErrorBudget(error)));
    }
  }

  #run(program: CelProgram, variables: Variables): CelValue {
    const { value, cost } = evaluateCel(program, variables, ruleCostMax);
    // A constant rule costs nothing in CEL's units, but evaluating it takes time.
    this.#costLeft -= Math.max(cost, 1);
    // The defaults of one schema also share a budget.
    step(cost);
    return this.#costLeft < 0 ? { kind: "error", message: outOfBudget } : value;
  }

  #failure(why: string, rule: JsonObject): string {
    const text = shownRule(rule);
    if (why === outOfBudget) return why;
    if (why.startsWith("operation cancelled")) {
      this.#costLeft = -1;
      return `'${why}': no further validation rules will be run due to call cost exceeds limit for rule: ${text}`;
    }
    if (why.startsWith("no such overload")) {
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
