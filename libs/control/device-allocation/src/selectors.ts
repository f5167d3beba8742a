// CEL selectors, compiled once, with their result for each device that they have seen.
import type { Device } from "@triarch/apimachinery";
import { BoundedMap } from "@triarch/base";
import {
  type CelProgram,
  compileCel,
  deviceCostMax,
  deviceScope,
  deviceVariables,
  evaluateCel,
  isError,
  type CelValue,
} from "@triarch/cel";
import { type Budget, stepsExhausted } from "./budget.ts";
import type { PoolDevice } from "./pool.ts";

/** Past this number the least recently used selector is dropped. */
const selectorsMax = 128;
/** What compiling one character, and preparing one device's variables, cost in steps. */
const compileStepsPerCharacter = 10;
const evaluationSteps = 25;

/** A string is an error message. */
type Verdict = boolean | string;

export class Selector {
  readonly #expression: string;
  #program: CelProgram | string | undefined;
  /** Keyed by the slice's object, so an entry lapses with the slice's version. */
  readonly #verdicts = new WeakMap<Device, Verdict>();

  constructor(expression: string) {
    this.#expression = expression;
  }

  /** @throws SearchEnd "stepsExhausted" */
  test(device: PoolDevice, budget: Budget): Verdict {
    const known = this.#verdicts.get(device.spec);
    if (known !== undefined) return known;
    if (this.#program === undefined) {
      budget.spend(this.#expression.length * compileStepsPerCharacter);
      this.#program = compileCel(this.#expression, deviceScope);
    }
    if (typeof this.#program === "string") return `CEL compile error: ${this.#program}`;
    budget.spend(evaluationSteps);
    const costMax = Math.min(deviceCostMax, budget.stepsLeft);
    const { value, cost } = evaluateCel(this.#program, deviceVariables(device.pool.driver, device.spec), costMax);
    budget.stepsLeft -= cost;
    if (cost > costMax && costMax < deviceCostMax) throw stepsExhausted;
    const problem = isError(value) ? value.message : "the result is not a bool";
    const verdict = typeof value === "boolean" ? value : `CEL runtime error: ${problem}${hintFor(value)}`;
    this.#verdicts.set(device.spec, verdict);
    return verdict;
  }
}

export class Selectors {
  readonly #known = new BoundedMap<string, Selector>(selectorsMax);

  get(expression: string): Selector {
    const selector = this.#known.get(expression) ?? new Selector(expression);
    this.#known.setNewest(expression, selector);
    return selector;
  }
}

function hintFor(value: CelValue): string {
  return isError(value) && value.code === "noSuchKey"
    ? "; guard an optional attribute with has(), or read it with .? and orValue()"
    : "";
}
