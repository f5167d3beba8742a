// Evaluates admission CEL expressions and provides their variables, such as `object`, `request`, `params` and
// `variables`. Expressions share one cost budget. A variable is evaluated on first use and charged to that budget.
import {
  type CelMap,
  type CelProgram,
  type CelScope,
  type CelValue,
  compileCel,
  evaluateCel,
  failed,
  fromJson,
  isError,
} from "@triarch/cel";
import {
  deepCopy,
  type JsonObject,
  objectAt,
  areWorkLimitsRaised,
  requestEntityTooLarge,
  StatusError,
} from "@triarch/apimachinery";
import type { ResourceInfo } from "../schema/resource-info.ts";
import type { Stages } from "../stages.ts";
import { authorizerValue, type MayDo, resourceCheck } from "./access.ts";
import { type AdmissionSubject, objectIn } from "./subject.ts";

/** CEL cost limits for one request: per expression, per policy, and for all match conditions. */
const callCostMax = 1_000_000;
export const policyCostMax = 10_000_000;
export const conditionsCostMax = 2_500_000;
/** An expression cannot pause. A policy that needs more, which is about 30 ms, must run on a thread of its own. */
const sharedStepsMax = 600_000;
const outOfBudgetText = "validation failed due to running out of cost budget, no further validation rules will be run";

/** `program` is the error message if compilation failed. */
export interface Expression {
  readonly text: string;
  readonly program: CelProgram | string;
}

export interface NamedExpression extends Expression {
  readonly name: string;
}

export function compileExpression(text: string, scope: CelScope): Expression {
  return { text, program: compileCel(text.trim(), scope) };
}

/** A policy may have any number of expressions, so its compilation can pause before each. */
export function* compileStage(text: string, scope: CelScope): Stages<Expression> {
  yield;
  return compileExpression(text, scope);
}

export interface ExpressionInput {
  readonly subject: AdmissionSubject;
  /** Determines the version in which expressions see the objects. */
  readonly resource: ResourceInfo;
  readonly params: JsonObject | undefined;
  /** Undefined for a cluster-scoped object. */
  readonly namespaceObject: JsonObject | undefined;
  readonly mayDo: MayDo;
  readonly variables: readonly NamedExpression[];
}

export interface StepAllowance {
  stepsLeft: number;
}

export function stepAllowance({ subject }: ExpressionInput): StepAllowance {
  return { stepsLeft: subject.isMovable === true && !areWorkLimitsRaised() ? sharedStepsMax : Infinity };
}

/** Thrown when the shared budget is spent. */
export class BudgetError extends Error {
  override readonly name = "BudgetError";
  constructor() {
    super(outOfBudgetText);
  }
}

export class ExpressionRun {
  /** The remainder of the shared budget. */
  costLeft: number;
  readonly #input: ExpressionInput;
  readonly #values = new Map<string, CelValue>();
  readonly #allowance: StepAllowance;

  constructor(input: ExpressionInput, costMax: number, allowance = stepAllowance(input)) {
    this.#input = input;
    this.#allowance = allowance;
    this.costLeft = costMax;
  }

  /**
   * @returns the result, or an error value with a message for clients
   * @throws BudgetError, or StatusError 413 past the allowance
   */
  evaluate({ text, program }: Expression): CelValue {
    if (typeof program === "string") return failed(`compilation error: compilation failed: ${program}`);
    const value = this.#run(program);
    return isError(value) ? failed(`expression '${text}' resulted in error: ${value.message}`) : value;
  }

  #run(program: CelProgram): CelValue {
    const allowance = this.#allowance;
    const { value, cost, steps } = evaluateCel(
      program,
      (name) => this.#variable(name),
      callCostMax,
      allowance.stepsLeft,
    );
    allowance.stepsLeft -= steps;
    if (allowance.stepsLeft < 0) throw new StatusError(requestEntityTooLarge("an admission policy takes too long"));
    this.costLeft -= cost;
    if (this.costLeft < 0) throw new BudgetError();
    return value;
  }

  #variable(name: string): CelValue | undefined {
    const known = this.#values.get(name);
    if (known !== undefined) return known;
    const value = this.#valueOf(name);
    if (value !== undefined) this.#values.set(name, value);
    return value;
  }

  #valueOf(name: string): CelValue | undefined {
    const { subject, resource, params, namespaceObject, mayDo } = this.#input;
    const inVersion = (object: JsonObject | undefined): CelValue =>
      fromJson(object === undefined ? null : objectIn(resource, object));
    switch (name) {
      case "object":
        return inVersion(subject.object);
      case "oldObject":
        return inVersion(subject.oldObject);
      case "params":
        return fromJson(params);
      case "request":
        return fromJson(requestDocument(subject, resource));
      case "namespaceObject":
        return fromJson(namespaceObject === undefined ? null : shownNamespace(namespaceObject));
      case "variables":
        return this.#variables();
      case "authorizer":
        return authorizerValue(subject.user, mayDo);
      case "authorizer.requestResource": {
        const { subresource, namespace, name: objectName } = subject;
        const { group: apiGroup, resource: plural } = subject.resource;
        const attributes = { apiGroup, resource: plural, subresource, namespace, name: objectName };
        return resourceCheck(subject.user, mayDo, { kind: "resource", ...attributes });
      }
      default:
        return undefined;
    }
  }

  #variables(): CelMap {
    const { variables } = this.#input;
    const values = new Map<CelValue, CelValue>();
    return {
      kind: "map",
      size: variables.length,
      keys: () => variables.map(({ name }) => name),
      get: (name) => {
        const known = values.get(name);
        const variable = variables.find((candidate) => candidate.name === name);
        if (known !== undefined || variable === undefined) return known;
        const { program } = variable;
        const value = typeof program === "string" ? failed(program) : this.#run(program);
        const made = isError(value)
          ? failed(`composited variable ${JSON.stringify(name)} fails to evaluate: ${value.message}`)
          : value;
        values.set(name, made);
        return made;
      },
    };
  }
}

/**
 * Builds the CEL variable `request`, which is an AdmissionRequest without its objects. Empty fields are omitted, as in
 * Go.
 */
export function requestDocument(subject: AdmissionSubject, matched: ResourceInfo): JsonObject {
  const { resource: own, subresource, namespace, name, user, operation, dryRun, options } = subject;
  const kindOf = ({ group, version, kind }: ResourceInfo): JsonObject => {
    const other = matched.subresources.find((candidate) => candidate.name === subresource);
    return { group: other?.group ?? group, version: other?.version ?? version, kind: other?.kind ?? kind };
  };
  const resourceOf = ({ group, version, resource }: ResourceInfo): JsonObject => ({ group, version, resource });
  const text = (key: string, value: string): JsonObject => (value === "" ? {} : { [key]: value });
  const { extra = {}, groups } = user;
  return {
    kind: kindOf(matched),
    resource: resourceOf(matched),
    ...text("subResource", subresource),
    requestKind: kindOf(own),
    requestResource: resourceOf(own),
    ...text("requestSubResource", subresource),
    ...text("name", name),
    ...text("namespace", namespace),
    operation,
    userInfo: {
      ...text("username", user.name),
      ...text("uid", user.uid),
      ...(groups.length === 0 ? {} : { groups }),
      ...(Object.keys(extra).length === 0 ? {} : { extra }),
    },
    dryRun,
    options,
  };
}

/** Builds `namespaceObject`, which omits managed fields, owner references and the self link. */
function shownNamespace(namespace: JsonObject): JsonObject {
  const metadata = deepCopy(objectAt(namespace, "metadata") ?? {});
  for (const field of ["managedFields", "ownerReferences", "selfLink"]) delete metadata[field];
  const { spec = {}, status = {} } = namespace;
  return { metadata, spec, status };
}
