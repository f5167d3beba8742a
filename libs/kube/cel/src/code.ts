// Compiles an expression to nested closures, so that it is analyzed once and not for each item of a loop.
// Every node counts its steps before it runs, since literals, conditions and errors are free in CEL's cost.
// Source: cel-spec, langdef.md, "Evaluation". The error messages match cel-go.
import { assert } from "@triarch/base";
import { callStepsOf } from "./call-steps.ts";
import type { CelProgram } from "./compile.ts";
import { functionOf } from "./functions.ts";
import { insertInto, optionalItem } from "./operators.ts";
import { type Code, type Frame, pay, type Run } from "./run.ts";
import { runCostOf } from "./run-costs.ts";
import { step, stepsLeft } from "./steps.ts";
import { type Expression, hiddenState, type Literal, type Loop } from "./syntax.ts";
import {
  type CelError,
  type CelValue,
  EntryMap,
  failed,
  isError,
  isList,
  isMap,
  isTagged,
  kindOf,
  noOverload,
} from "./values.ts";

/** The loop variables in scope, innermost first. Run-time frames are in the same order. */
interface Names {
  readonly name: string;
  readonly outer: Names | undefined;
}

/** How many nested values a call may visit per cost unit. CEL compares the same number for one unit. */
export const stepsPerUnit = 10;
const listCost = 10;
const mapCost = 30;
const messageCost = 40;
/** How many enclosing scopes a variable's lookup passes in the time of a step. */
const framesPerStep = 16;

/** Compiles a program to a closure. Cost: O(expression) */
export function codeOf(program: CelProgram): Code {
  return new Coder(program).code(program.expression, undefined);
}

type Of<K extends Expression["kind"]> = Extract<Expression, { readonly kind: K }>;

class Coder {
  readonly #program: CelProgram;

  constructor(program: CelProgram) {
    this.#program = program;
  }

  code(expression: Expression, names: Names | undefined): Code {
    switch (expression.kind) {
      case "literal": {
        const value = literalValue(expression.literal);
        return () => value;
      }
      case "name":
        return named(expression.name, names);
      case "select":
        return this.#select(expression, names);
      case "call":
        return this.#call(expression, names);
      case "list":
        return this.#list(expression, names);
      case "map":
        return this.#map(expression, names);
      case "message":
        return this.#message(expression, names);
      case "loop":
        return this.#loop(expression, names);
    }
  }

  #all(expressions: readonly Expression[], names: Names | undefined): readonly Code[] {
    return expressions.map((expression) => this.code(expression, names));
  }

  #select(expression: Of<"select">, names: Names | undefined): Code {
    const { operand, field, isTest } = expression;
    const whole = this.#program.checked.wholeNames.get(expression);
    if (whole !== undefined) return named(whole, undefined);
    const of = this.code(operand, names);
    const missing = failed(`no such key: ${field}`, "noSuchKey");
    return (run, frame) => {
      step();
      const value = of(run, frame);
      if (isError(value)) return value;
      if (!isTest) pay(run, 1);
      if (isTagged(value, "optional")) {
        const inner = optionalItem(value, field);
        return isTest ? isTagged(inner, "optional") && inner.value !== undefined : inner;
      }
      const found = isMap(value) ? value.get(field) : undefined;
      if (isTest) return isError(found) ? found : found !== undefined;
      return found === undefined ? missing : found;
    };
  }

  #call(call: Of<"call">, names: Names | undefined): Code {
    const args = this.#all(call.args, names);
    switch (call.name) {
      case "_&&_":
        return junction(args, false);
      case "_||_":
        return junction(args, true);
      case "_?_:_": {
        const [condition, then, otherwise] = args as [Code, Code, Code];
        return (run, frame) => {
          step();
          const value = condition(run, frame);
          if (typeof value !== "boolean") return isError(value) ? value : noOverload;
          return value ? then(run, frame) : otherwise(run, frame);
        };
      }
      case "@not_strictly_false": {
        const [of] = args as [Code];
        return (run, frame) => {
          const value = of(run, frame);
          pay(run, 1);
          return typeof value === "boolean" ? value : true;
        };
      }
      case "_?._": {
        const [of, field] = args as [Code, Code];
        return (run, frame) => {
          step(2);
          const operand = of(run, frame);
          pay(run, 1);
          return isError(operand) ? operand : optionalItem(operand, field(run, frame));
        };
      }
      default:
        return this.#strict(call, args, names);
    }
  }

  /** Compiles a strict call, which returns the first argument that is an error. */
  #strict(call: Of<"call">, args: readonly Code[], names: Names | undefined): Code {
    const inNamespace = this.#program.checked.inNamespace.get(call);
    const name = inNamespace ?? withoutDot(call.name);
    const isMethod = inNamespace === undefined && call.target !== undefined;
    const all = isMethod && call.target !== undefined ? [this.code(call.target, names), ...args] : args;
    const appended = appending(call, all);
    if (appended !== undefined) return appended;
    const [apply, costOf, stepsOf] = [functionOf(name), runCostOf(name), callStepsOf(name)];
    /** Returns the steps that are left for the call's own walks. */
    const started = (first: CelValue, second: CelValue): number => {
      step(stepsOf(first, second));
      return stepsLeft();
    };
    const paid = (run: Run, before: number, first: CelValue, second: CelValue, value: CelValue): CelValue => {
      const walked = Math.floor((before - stepsLeft()) / stepsPerUnit);
      pay(run, Math.max(costOf(first, second, value), walked));
      return value;
    };
    const [left, right] = all;
    if (left !== undefined && right !== undefined && all.length === 2) {
      return (run, frame) => {
        step();
        const first = left(run, frame);
        if (isError(first)) return first;
        const second = right(run, frame);
        if (isError(second)) return second;
        return paid(run, started(first, second), first, second, apply(first, second));
      };
    }
    return (run, frame) => {
      step(1 + all.length);
      const values: CelValue[] = [];
      for (const argument of all) {
        const value = argument(run, frame);
        if (isError(value)) return value;
        values.push(value);
      }
      const [first = null, second = null] = values;
      return paid(run, started(first, second), first, second, apply(...values));
    };
  }

  #list({ items, optional }: Of<"list">, names: Names | undefined): Code {
    const codes = this.#all(items, names);
    return (run, frame) => {
      step(1 + codes.length);
      const values: CelValue[] = [];
      for (const [i, code] of codes.entries()) {
        const value = code(run, frame);
        if (isError(value)) return value;
        if (!optional.has(i)) values.push(value);
        else if (!isTagged(value, "optional"))
          return failed(`cannot initialize optional list element from non-optional value`);
        else if (value.value !== undefined) values.push(value.value);
      }
      pay(run, listCost);
      return values;
    };
  }

  #map({ entries }: Of<"map">, names: Names | undefined): Code {
    const codes = entries.map(({ key, value, optional }) => {
      return { key: this.code(key, names), value: this.code(value, names), optional };
    });
    return mapOf(codes, mapCost);
  }

  /** Constructed objects are represented as maps. */
  #message({ fields }: Of<"message">, names: Names | undefined): Code {
    const codes = fields.map(({ name, value, optional }) => {
      return { key: () => name, value: this.code(value, names), optional };
    });
    return mapOf(codes, messageCost);
  }

  #loop(loop: Loop, names: Names | undefined): Code {
    const [range, initial] = [this.code(loop.range, names), this.code(loop.initial, names)];
    const ofState: Names = { name: loop.state, outer: names };
    const ofIndex: Names = loop.index === undefined ? ofState : { name: loop.index, outer: ofState };
    const ofItem: Names = { name: loop.item, outer: ofIndex };
    const [condition, next] = [this.code(loop.condition, ofItem), this.code(loop.step, ofItem)];
    const result = this.code(loop.result, ofState);
    return (run, outer) => {
      step(2);
      const whole = range(run, outer);
      if (isError(whole)) return whole;
      const items = isMap(whole) ? whole.keys() : whole;
      if (!isList(items)) return failed(`got '${kindOf(whole)}', expected iterable type`);
      const state: Frame = { value: initial(run, outer), outer };
      const index: Frame = loop.index === undefined ? state : { value: null, outer: state };
      const current: Frame = { value: null, outer: index };
      for (let i = 0; i < items.length; i++) {
        step();
        const item = items[i] as CelValue;
        current.value = item;
        if (index !== state) {
          index.value = isMap(whole) ? item : BigInt(i);
          if (isMap(whole)) current.value = whole.get(item) ?? null;
        }
        if (condition(run, current) === false) break;
        state.value = next(run, current);
      }
      return result(run, state);
    };
  }
}

function named(name: string, names: Names | undefined): Code {
  let depth = 0;
  for (let scope = names; scope !== undefined; scope = scope.outer) {
    if (scope.name === name) return local(depth);
    depth += 1;
  }
  const plain = withoutDot(name);
  const type: CelValue = { kind: "type", name: plain };
  return (run) => {
    step();
    pay(run, 1);
    const value = run.variables(plain);
    return value === undefined ? type : value;
  };
}

function local(depth: number): Code {
  const steps = (1 + depth) / framesPerStep;
  return (run, innermost) => {
    step(steps);
    pay(run, 1);
    let frame = innermost;
    for (let i = 0; i < depth; i++) frame = frame?.outer;
    assert(frame !== undefined, "each loop around has a frame");
    return frame.value;
  };
}

/** `&&` and `||`. An operand equal to `decisive` determines the result, even if other operands are errors. */
function junction(args: readonly Code[], decisive: boolean): Code {
  return (run, frame) => {
    step();
    let wrong: CelError | undefined;
    for (const arg of args) {
      const value = arg(run, frame);
      if (value === decisive) return decisive;
      if (typeof value !== "boolean") wrong ??= isError(value) ? value : noOverload;
    }
    return wrong ?? !decisive;
  };
}

/** Macros accumulate into a private list or map, so it can be extended in place instead of being copied. */
function appending({ name, args }: Of<"call">, [state, ...added]: readonly Code[]): Code | undefined {
  const [first] = args;
  if (state === undefined || first?.kind !== "name" || first.name !== hiddenState) return undefined;
  if (name !== "cel.@mapInsert" && name !== "_+_") return undefined;
  return (run, frame) => {
    step(2);
    const whole = state(run, frame);
    if (isError(whole)) return whole;
    const values: CelValue[] = [];
    for (const argument of added) {
      const value = argument(run, frame);
      if (isError(value)) return value;
      values.push(value);
    }
    pay(run, 1);
    if (whole instanceof EntryMap) return insertInto(whole, values);
    const [items] = values;
    if (isList(whole) && isList(items)) {
      for (const item of items) (whole as CelValue[]).push(item);
      return whole;
    }
    return typeof whole === "bigint" && typeof items === "bigint" ? whole + items : noOverload;
  };
}

interface EntryCode {
  readonly key: Code;
  readonly value: Code;
  readonly optional: boolean;
}

function mapOf(entries: readonly EntryCode[], cost: number): Code {
  return (run, frame) => {
    step(4 + entries.length);
    const map = new EntryMap();
    for (const { key, value, optional } of entries) {
      const wrong = put(map, key(run, frame), value(run, frame), optional);
      if (wrong !== undefined) return wrong;
    }
    pay(run, cost);
    return map;
  };
}

function put(map: EntryMap, key: CelValue, value: CelValue, isOptional: boolean): CelError | undefined {
  if (isError(key)) return key;
  if (isError(value)) return value;
  if (isOptional && !isTagged(value, "optional")) {
    return failed("cannot initialize optional entry from non-optional value");
  }
  const held = isOptional && isTagged(value, "optional") ? value.value : value;
  if (held === undefined || map.add(key, held)) return undefined;
  return failed(map.get(key) === undefined ? `unsupported key type: ${kindOf(key)}` : "Failed with repeated key");
}

/** Strips the leading dot of `.a`, which refers to the global `a` even if a loop variable shadows it. */
function withoutDot(name: string): string {
  return name.startsWith(".") ? name.slice(1) : name;
}

function literalValue(literal: Literal): CelValue {
  switch (literal.type) {
    case "null":
      return null;
    case "uint":
      return { kind: "uint", value: literal.value };
    default:
      return literal.value;
  }
}
