// The type checker. Values whose type is only known at run time are accepted everywhere.
// Source: cel-spec, langdef.md, "Gradual type checking". The error messages match cel-go.
import { lookupTable } from "@triarch/base";
import { qualifiedName } from "./parser.ts";
import { FoundTypes } from "./found-types.ts";
import { Locals } from "./locals.ts";
import type { CelProblem } from "./problems.ts";
import { type Overload, overloadsOf } from "./signatures.ts";
import { step, StepsError } from "./steps.ts";
import type { Expression, Loop } from "./syntax.ts";
import {
  type CelType,
  dyn,
  errorType,
  isDynamic,
  listOf,
  mapOf,
  mostGeneral,
  optionalOf,
  type SimpleKind,
  simple,
  typeText,
  unwrapped,
} from "./types.ts";

/** The variables, types and optional features that an expression may use. */
export interface CelScope {
  readonly variables: ReadonlyMap<string, CelType>;
  /** Looks up a type that `Name{…}` can construct. If absent, there are no such types. */
  readonly message?: (name: string) => CelType | undefined;
  readonly withBind?: boolean;
  readonly withPatches?: boolean;
}

export interface Checked {
  readonly type: CelType;
  readonly typeOf: (expression: Expression) => CelType;
  /** The ids of the overloads that each call may resolve to. */
  readonly overloads: ReadonlyMap<Expression, readonly string[]>;
  /** Calls of namespaced functions, with the qualified function name, such as `sets.contains`. */
  readonly inNamespace: ReadonlyMap<Expression, string>;
  /** Selections that are really qualified names: `google.protobuf.Timestamp`, `authorizer.requestResource`. */
  readonly wholeNames: ReadonlyMap<Expression, string>;
  /** The variables that the expression refers to. */
  readonly names: ReadonlySet<string>;
  readonly problems: readonly CelProblem[];
}

const typeNames: Readonly<Record<string, SimpleKind>> = {
  bool: "bool",
  bytes: "bytes",
  double: "double",
  dyn: "dyn",
  int: "int",
  null_type: "null_type",
  string: "string",
  uint: "uint",
  "google.protobuf.Duration": "duration",
  "google.protobuf.Timestamp": "timestamp",
};
const containerTypes: Readonly<Record<string, CelType | undefined>> = lookupTable({
  list: listOf(dyn),
  map: mapOf(dyn, dyn),
  optional_type: optionalOf(dyn),
  type: { kind: "type", name: "type", parameters: [dyn] },
});
const literalTypes = { null: "null_type" } as const;

/** The parser limits each kind of nesting, but they add up, and every pass over the tree is recursive. */
const treeDepthMax = 1_000;
/** What a node costs in all passes, compared with visiting a type. `optMap` repeats the nodes of its receiver. */
const stepsPerNode = 20;
const charactersPerStep = 8;

/** Type-checks an expression. It counts its steps, which can double with each call. @throws StepsError */
export function checkCel(expression: Expression, scope: CelScope): Checked {
  const checker = new Checker(scope);
  return checker.checked(expression);
}

/** Each selection of a chain walks the chain again. */
function countedName(expression: Expression): string | undefined {
  for (let part = expression; part.kind === "select"; part = part.operand) step();
  const name = qualifiedName(expression);
  step((name?.length ?? 0) / charactersPerStep);
  return name;
}

class Checker {
  readonly #scope: CelScope;
  readonly #types = new Map<Expression, CelType>();
  readonly #overloads = new Map<Expression, readonly string[]>();
  readonly #inNamespace = new Map<Expression, string>();
  readonly #wholeNames = new Map<Expression, string>();
  readonly #names = new Set<string>();
  readonly #problems: CelProblem[] = [];
  readonly #found = new FoundTypes();
  readonly #locals = new Locals<CelType>();
  #depth = 0;

  constructor(scope: CelScope) {
    this.#scope = scope;
  }

  checked(expression: Expression): Checked {
    this.#check(expression);
    const types = this.#types;
    for (const [node, type] of types) types.set(node, this.#found.resolved(type, dyn));
    const typeOf = (node: Expression): CelType => types.get(node) ?? dyn;
    return {
      type: typeOf(expression),
      typeOf,
      overloads: this.#overloads,
      inNamespace: this.#inNamespace,
      wholeNames: this.#wholeNames,
      names: this.#names,
      problems: this.#problems,
    };
  }

  #check(expression: Expression): CelType {
    if (++this.#depth > treeDepthMax) throw new StepsError("the expression is nested too deeply");
    step(stepsPerNode);
    const type = this.#typeOf(expression);
    this.#depth--;
    this.#types.set(expression, type);
    return type;
  }

  #typeOf(expression: Expression): CelType {
    switch (expression.kind) {
      case "literal": {
        const { literal } = expression;
        if (literal.type === "string") step(literal.value.length / charactersPerStep);
        return simple(literal.type === "null" ? literalTypes.null : literal.type);
      }
      case "name":
        return this.#named(expression.name) ?? this.#undeclared(expression.at, expression.name);
      case "select": {
        const name = countedName(expression);
        const known = this.#named(name);
        if (known !== undefined && name !== undefined) {
          this.#wholeNames.set(expression, name);
          return known;
        }
        const type = this.#field(expression, expression.operand, expression.field);
        return expression.isTest ? simple("bool") : type;
      }
      case "call":
        return this.#call(expression);
      case "list": {
        const items = expression.items.map((item, i) => this.#item(item, expression.optional.has(i)));
        return listOf(this.#joined(expression.items, items));
      }
      case "map": {
        const keys = expression.entries.map(({ key }) => this.#check(key));
        const values = expression.entries.map(({ value, optional }) => this.#item(value, optional));
        const keyType = this.#joined(
          expression.entries.map(({ key }) => key),
          keys,
        );
        return mapOf(
          keyType,
          this.#joined(
            expression.entries.map(({ value }) => value),
            values,
          ),
        );
      }
      case "message":
        return this.#message(expression);
      case "loop":
        return this.#loop(expression);
    }
  }

  #named(name: string | undefined): CelType | undefined {
    if (name === undefined) return undefined;
    const plain = name.startsWith(".") ? name.slice(1) : name;
    const local = name === plain ? this.#locals.get(plain) : undefined;
    const known = local ?? this.#scope.variables.get(plain);
    if (known !== undefined) {
      if (local === undefined) this.#names.add(plain);
      return known;
    }
    const kind = Object.hasOwn(typeNames, plain) ? typeNames[plain] : undefined;
    const type = kind === undefined ? (containerTypes[plain] ?? this.#scope.message?.(plain)) : simple(kind);
    return type === undefined ? undefined : { kind: "type", name: "type", parameters: [type] };
  }

  #field(at: Expression, operand: Expression, field: string): CelType {
    const whole = this.#found.resolved(this.#check(operand));
    const { type, isOptional } = unwrapped(whole);
    const found = this.#fieldOf(at, type, field);
    return isOptional ? optionalOf(found) : found;
  }

  #fieldOf({ at }: Expression, type: CelType, field: string): CelType {
    if (type.kind === "map") return type.parameters[1] ?? dyn;
    if (type.kind === "struct") {
      const found = type.field?.(field);
      if (found === undefined) this.#wrong(at, `undefined field '${field}'`);
      return found ?? errorType;
    }
    if (type.kind === "parameter") this.#found.fit(dyn, type);
    else if (!isDynamic(type) && type.kind !== "error") {
      this.#wrong(at, `type '${typeText(type)}' does not support field selection`);
    }
    return dyn;
  }

  #call(call: Extract<Expression, { readonly kind: "call" }>): CelType {
    const { name, target, args, at } = call;
    if (name === "_?._") {
      const [operand, field] = args;
      const text = field?.kind === "literal" && field.literal.type === "string" ? field.literal.value : "";
      this.#overloads.set(call, ["select_optional_field"]);
      const { type } = unwrapped(this.#field(call, operand as Expression, text));
      return optionalOf(type);
    }
    const argTypes = args.map((arg) => this.#check(arg));
    const withPatches = this.#scope.withPatches === true;
    if (target === undefined) {
      const overloads = overloadsOf(name.replace(/^\./, ""), withPatches);
      if (overloads.length === 0) return this.#undeclared(at, name);
      return this.#chosen(call, { overloads, isMethod: false, argTypes });
    }
    const full = `${countedName(target) ?? "?"}.${name}`;
    const inNamespace = overloadsOf(full, withPatches);
    if (inNamespace.length > 0) {
      this.#inNamespace.set(call, full);
      return this.#chosen(call, { overloads: inNamespace, isMethod: false, argTypes });
    }
    const targetType = this.#check(target);
    const overloads = overloadsOf(name, withPatches);
    if (overloads.length === 0) return this.#undeclared(at, name);
    return this.#chosen(call, { overloads, isMethod: true, argTypes: [targetType, ...argTypes] });
  }

  /** Returns the result type of the matching overload, or `dyn` if several match with different result types. */
  #chosen(
    call: Extract<Expression, { readonly kind: "call" }>,
    {
      overloads,
      isMethod,
      argTypes,
    }: { readonly overloads: readonly Overload[]; readonly isMethod: boolean; readonly argTypes: readonly CelType[] },
  ): CelType {
    const { name, args } = call;
    if (name === "_&&_" || name === "_||_") {
      this.#overloads.set(call, [name === "_&&_" ? "logical_and" : "logical_or"]);
      const wrong = args.filter((arg, i) => !this.#mustFit(arg, argTypes[i] as CelType, simple("bool")));
      return wrong.length > 0 ? errorType : simple("bool");
    }
    const { ids, result } = this.#found.overload(overloads, isMethod, argTypes);
    this.#overloads.set(call, ids);
    if (result !== undefined) return result;
    const shown = argTypes.map((type) => typeText(this.#found.resolved(type, dyn)));
    const signature = isMethod ? `${shown[0] ?? ""}.(${shown.slice(1).join(", ")})` : `(${shown.join(", ")})`;
    const full = this.#inNamespace.get(call) ?? name;
    this.#wrong(call.at, `found no matching overload for '${full}' applied to '${signature}'`);
    return errorType;
  }

  /** Checks a list item or map value. For an optional entry, returns the wrapped type. */
  #item(expression: Expression, optional: boolean): CelType {
    const type = this.#check(expression);
    if (!optional) return type;
    const inner = unwrapped(type);
    if (!inner.isOptional && !isDynamic(type)) this.#mismatch(expression.at, optionalOf(type), type);
    return inner.type;
  }

  /** Returns the common type of the elements. List and map literals must be homogeneous. */
  #joined(expressions: readonly Expression[], types: readonly CelType[]): CelType {
    let joined: CelType | undefined;
    types.forEach((type, i) => {
      if (joined === undefined) joined = type;
      else if (this.#found.fit(joined, type)) joined = mostGeneral(joined, type);
      else {
        this.#mismatch((expressions[i] as Expression).at, joined, type);
        joined = errorType;
      }
    });
    return joined ?? this.#found.newFree();
  }

  #message({ type: name, fields, at }: Extract<Expression, { readonly kind: "message" }>): CelType {
    const type = this.#scope.message?.(name);
    if (type === undefined) return this.#undeclared(at, name);
    for (const { name: field, value, optional, at: colon } of fields) {
      const given = this.#item(value, optional);
      const wanted = type.field?.(field);
      if (wanted === undefined) this.#wrong(colon, `undefined field '${field}'`);
      else if (!this.#found.fit(wanted, given)) {
        const [left, right] = [typeText(wanted), typeText(given)];
        this.#wrong(colon, `expected type of field '${field}' is '${left}' but provided type is '${right}'`);
      }
    }
    return type;
  }

  #loop(loop: Loop): CelType {
    const range = this.#found.resolved(this.#check(loop.range));
    const state = this.#check(loop.initial);
    const withState = [[loop.state, state] as const];
    this.#locals.with([...withState, ...this.#loopVariables(loop, range)], () => {
      this.#mustFit(loop.condition, this.#check(loop.condition), simple("bool"));
      this.#mustFit(loop.step, this.#check(loop.step), state);
    });
    const result = this.#locals.with(withState, () => this.#check(loop.result));
    return this.#found.resolved(result);
  }

  #loopVariables({ item, index, range }: Loop, type: CelType): readonly (readonly [string, CelType])[] {
    const [first = dyn, second = dyn] = type.parameters;
    if (type.kind === "list")
      return index === undefined
        ? [[item, first]]
        : [
            [index, simple("int")],
            [item, first],
          ];
    if (type.kind === "map")
      return index === undefined
        ? [[item, first]]
        : [
            [index, first],
            [item, second],
          ];
    const isOpen = isDynamic(type) || type.kind === "error" || type.kind === "parameter";
    if (isOpen) this.#found.fit(dyn, type);
    else {
      const text = `expression of type '${typeText(type)}' cannot be range of a comprehension (must be list, map, or dynamic)`;
      this.#wrong(range.at, text);
    }
    const unknown = isOpen ? dyn : errorType;
    return index === undefined
      ? [[item, unknown]]
      : [
          [index, unknown],
          [item, unknown],
        ];
  }

  #mustFit({ at }: Expression, type: CelType, wanted: CelType): boolean {
    const isFit = this.#found.fit(wanted, type);
    if (!isFit) this.#mismatch(at, wanted, type);
    return isFit;
  }

  #undeclared(at: number, name: string): CelType {
    this.#wrong(at, `undeclared reference to '${name}' (in container '')`);
    return errorType;
  }

  #mismatch(at: number, wanted: CelType, found: CelType): void {
    this.#wrong(at, `expected type '${typeText(wanted)}' but found '${typeText(found)}'`);
  }

  #wrong(at: number, text: string): void {
    step(stepsPerNode + text.length / charactersPerStep);
    this.#problems.push({ at, text });
  }
}
