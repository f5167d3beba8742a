// Estimates the maximum cost of an expression in CEL cost units: about one per step and one per ten characters. A loop
// body counts once for each item that its range may have, so the size limits of the schema matter.
// Source: the cost model of cel-go.
import type { Checked } from "./checker.ts";
import {
  anySize,
  type CallCost,
  libraryCallCost,
  most,
  type Operand,
  plus,
  scaled,
  type Size,
  standardCallCost,
} from "./call-costs.ts";
import { Locals } from "./locals.ts";
import { type Expression, hiddenState, type Loop } from "./syntax.ts";
import type { CelType } from "./types.ts";
import { characterCount } from "./values.ts";

/** Returns the size bounds of the value at a path: a variable, followed by fields, `@items`, `@keys` and `@values`. */
export type SizeOfPath = (path: readonly string[]) => Size | undefined;

/** The sizes of the keys and values in a list or map. */
interface Inner {
  readonly kind: "list" | "map";
  readonly key: Size;
  readonly value: Size;
}

interface Local {
  readonly path: readonly string[];
  readonly size: Size | undefined;
  readonly inner: Inner | undefined;
}

const listCost = 10;
const mapCost = 30;
const messageCost = 40;
const unitSize: Size = { min: 1, max: 1 };
const scalars: ReadonlySet<string> = new Set(["bool", "double", "duration", "int", "timestamp", "uint"]);

/** Returns the estimated maximum cost, capped at 2^64. */
export function celCost(expression: Expression, checked: Checked, sizeOfPath: SizeOfPath): number {
  return new Estimator(checked, sizeOfPath).cost(expression);
}

class Estimator {
  readonly #checked: Checked;
  readonly #sizeOfPath: SizeOfPath;
  readonly #sizes = new Map<Expression, Size>();
  readonly #inner = new Map<Expression, Inner>();
  readonly #paths = new Map<Expression, readonly string[]>();
  readonly #locals = new Locals<Local>();

  constructor(checked: Checked, sizeOfPath: SizeOfPath) {
    this.#checked = checked;
    this.#sizeOfPath = sizeOfPath;
  }

  cost(expression: Expression): number {
    switch (expression.kind) {
      case "literal":
        return 0;
      case "name":
        this.#paths.set(expression, this.#locals.get(expression.name)?.path ?? [expression.name]);
        return 1;
      case "select": {
        const { operand, field, isTest } = expression;
        const cost = this.cost(operand);
        if (isTest) return cost;
        this.#paths.set(expression, [...this.#pathOf(operand), field]);
        const { kind } = this.#checked.typeOf(operand);
        return kind === "map" || kind === "struct" ? plus(cost, 1) : cost;
      }
      case "call":
        return this.#call(expression);
      case "list": {
        const cost = expression.items.map((item) => this.cost(item)).reduce(plus, listCost);
        const value = union(expression.items.map((item) => this.#sizeOf(item) ?? anySize));
        this.#inner.set(expression, { kind: "list", key: unitSize, value });
        return cost;
      }
      case "map": {
        const parts = expression.entries.flatMap(({ key, value }) => [key, value]);
        const cost = parts.map((part) => this.cost(part)).reduce(plus, mapCost);
        const [key, value] = [0, 1].map((half) =>
          union(parts.filter((_, i) => i % 2 === half).map((part) => this.#sizeOf(part) ?? anySize)),
        ) as [Size, Size];
        this.#inner.set(expression, { kind: "map", key, value });
        return cost;
      }
      case "message":
        return expression.fields.map(({ value }) => this.cost(value)).reduce(plus, messageCost);
      case "loop":
        return isBinding(expression) ? this.#binding(expression) : this.#loop(expression);
    }
  }

  #call(call: Extract<Expression, { readonly kind: "call" }>): number {
    const { name, args, target } = call;
    const [first] = args;
    if (name === "dyn" && first !== undefined) {
      const cost = plus(1, this.cost(first));
      this.#copySizes(call, first);
      return cost;
    }
    const costs = args.map((arg) => this.cost(arg));
    const operands = args.map((arg) => this.#operand(arg));
    const overloads = this.#checked.overloads.get(call) ?? [];
    if (overloads.length === 0) return 0;
    // `a.b` of `a.b.c()` may be a namespace rather than a value.
    const full = this.#checked.inNamespace.get(call);
    const value = full === undefined ? target : undefined;
    const before = value === undefined ? 0 : this.cost(value);
    const on = value === undefined ? undefined : this.#operand(value);
    let cost = 0;
    let size: Size | undefined;
    for (const overload of overloads) {
      const found = callCost(full ?? name, overload, { on, operands, costs });
      cost = Math.max(cost, found.max);
      if (found.size !== undefined) size = size === undefined ? found.size : union([size, found.size]);
      if (overload === "conditional") this.#shareInner(call, args.slice(1));
      if (overload.startsWith("add_")) this.#shareInner(call, args);
      if ((overload === "index_list" || overload === "index_map") && first !== undefined) {
        size = this.#innerOf(first)?.value;
        this.#paths.set(call, [...this.#pathOf(first), overload === "index_list" ? "@items" : "@values"]);
      }
      size ??= this.#sizeOf(call);
    }
    if (size !== undefined) this.#sizes.set(call, size);
    return plus(before, cost);
  }

  #loop(loop: Loop): number {
    const { range, initial, state, item, index } = loop;
    const before = plus(this.cost(range), this.cost(initial));
    const withState = [[state, this.#local(initial)] as const];
    const kind = this.#innerOf(range)?.kind ?? (this.#checked.typeOf(range).kind === "list" ? "list" : "map");
    const path = this.#pathOf(range);
    const inner = this.#innerOf(range);
    const keys = { path: [...path, kind === "list" ? "@indices" : "@keys"], size: inner?.key, inner: undefined };
    const values = { path: [...path, kind === "list" ? "@items" : "@values"], size: inner?.value, inner: undefined };
    const single = kind === "list" ? values : keys;
    const variables =
      index === undefined ? [[item, single] as const] : [[index, keys] as const, [item, values] as const];
    const perItem = this.#locals.with([...withState, ...variables], () =>
      plus(this.cost(loop.condition), this.cost(loop.step)),
    );
    const after = this.#locals.with(withState, () => this.cost(loop.result));
    const count = this.#sizeOf(range) ?? anySize;
    if (initial.kind === "literal") this.#keepSize(loop, this.#sizeOf(initial));
    else if (initial.kind === "list" || initial.kind === "map") {
      this.#sizes.set(loop, count);
      const stepInner = this.#innerOf(loop.step);
      if (stepInner !== undefined) this.#inner.set(loop, stepInner);
    }
    return plus(plus(before, after), scaled(count.max, perItem));
  }

  /** Estimates `cel.bind` and `optMap`, which bind a value to a name. */
  #binding(loop: Loop): number {
    const before = plus(this.cost(loop.range), this.cost(loop.initial));
    return this.#locals.with([[loop.state, this.#local(loop.initial)]], () => {
      const cost = plus(before, this.cost(loop.result));
      this.#copySizes(loop, loop.result);
      return cost;
    });
  }

  #local(value: Expression): Local {
    return { path: this.#pathOf(value), size: this.#sizeOf(value), inner: this.#innerOf(value) };
  }

  #operand(expression: Expression): Operand {
    const type = this.#checked.typeOf(expression);
    const path = this.#pathOf(expression);
    const isKnown = path.length > 0 && path[0] !== hiddenState;
    const [items] = type.parameters;
    const inside = isKnown ? this.#sizeOfPath([...path, "@items"]) : undefined;
    return {
      type,
      size: this.#sizeOf(expression) ?? anySize,
      ...(expression.kind === "literal" ? { literal: expression.literal } : {}),
      ...(items === undefined ? {} : { items: { type: items, size: inside ?? anySize } }),
    };
  }

  #sizeOf(expression: Expression): Size | undefined {
    const known = this.#sizes.get(expression) ?? writtenSize(expression);
    if (known !== undefined) return known;
    const path = this.#pathOf(expression);
    const ofPath = path.length === 0 ? undefined : this.#sizeOfPath(path);
    if (ofPath !== undefined) {
      this.#sizes.set(expression, ofPath);
      return ofPath;
    }
    if (isScalar(this.#checked.typeOf(expression))) return unitSize;
    return expression.kind === "name" ? this.#locals.get(expression.name)?.size : undefined;
  }

  #innerOf(expression: Expression): Inner | undefined {
    const known = this.#inner.get(expression);
    return known ?? (expression.kind === "name" ? this.#locals.get(expression.name)?.inner : undefined);
  }

  #pathOf(expression: Expression): readonly string[] {
    const local = expression.kind === "name" ? this.#locals.get(expression.name) : undefined;
    return local?.path ?? this.#paths.get(expression) ?? [];
  }

  #keepSize(expression: Expression, size: Size | undefined): void {
    if (size !== undefined) this.#sizes.set(expression, size);
  }

  #copySizes(to: Expression, from: Expression): void {
    this.#keepSize(to, this.#sizeOf(from));
    const inner = this.#innerOf(from);
    if (inner !== undefined) this.#inner.set(to, inner);
  }

  /** Merges the element sizes of several lists or maps. The result is unknown if any part is unknown. */
  #shareInner(to: Expression, parts: readonly Expression[]): void {
    const known = parts.flatMap((part) => this.#innerOf(part) ?? []);
    const [first] = known;
    if (first === undefined || known.length < parts.length) return;
    const [key, value] = [union(known.map((inner) => inner.key)), union(known.map((inner) => inner.value))];
    this.#inner.set(to, { kind: first.kind, key, value });
  }
}

function callCost(
  name: string,
  overload: string,
  { on, operands, costs }: { on: Operand | undefined; operands: readonly Operand[]; costs: readonly number[] },
): CallCost {
  const ofLibrary = libraryCallCost(name, overload, on, operands);
  if (ofLibrary === undefined) return standardCallCost(overload, on, operands, costs);
  return { ...ofLibrary, max: costs.reduce(plus, ofLibrary.max) };
}

function isBinding({ range, condition, state }: Loop): boolean {
  const isNever = condition.kind === "literal" && condition.literal.type === "bool" && !condition.literal.value;
  return range.kind === "list" && range.items.length === 0 && isNever && state !== hiddenState;
}

/** Returns the size of a literal. */
function writtenSize(expression: Expression): Size | undefined {
  const exactly = (count: number): Size => ({ min: count, max: count });
  if (expression.kind === "list") return exactly(expression.items.length);
  if (expression.kind === "map") return exactly(expression.entries.length);
  if (expression.kind !== "literal") return undefined;
  const { literal } = expression;
  if (literal.type === "string") return exactly(characterCount(literal.value));
  return literal.type === "bytes" ? exactly(literal.value.length) : unitSize;
}

function isScalar({ kind, name, parameters }: CelType): boolean {
  if (kind === "opaque" && name === "optional_type") return parameters[0] !== undefined && isScalar(parameters[0]);
  return scalars.has(kind);
}

function union(sizes: readonly Size[]): Size {
  if (sizes.length === 0) return { min: 0, max: 0 };
  return { min: Math.min(most, ...sizes.map(({ min }) => min)), max: Math.max(...sizes.map(({ max }) => max)) };
}
