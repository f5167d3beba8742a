// Types and their unification. `dyn` is compatible with every type, and type parameters are inferred during checking.
// Source: cel-spec, langdef.md, "Gradual type checking".
//
// Types share their parts, so each step of an expression can double the size of its type. Every walk therefore counts
// the types that it visits, and throws StepsError past the caller's limit or `typeDepthMax`.
import { step, StepsError } from "./steps.ts";

/** Walks are recursive. A type variable that stands for another counts as a level. */
const typeDepthMax = 500;

function visit(depth: number): void {
  if (depth > typeDepthMax) throw new StepsError("the type is nested too deeply");
  step();
}

export type SimpleKind =
  | "any"
  | "bool"
  | "bytes"
  | "double"
  | "duration"
  | "dyn"
  | "error"
  | "int"
  | "null_type"
  | "string"
  | "timestamp"
  | "uint";

export interface CelType {
  readonly kind: SimpleKind | "list" | "map" | "struct" | "opaque" | "type" | "parameter";
  /** The name used in error messages, without type parameters. */
  readonly name: string;
  readonly parameters: readonly CelType[];
  /** For a struct, returns the type of a field, or undefined if there is no such field. */
  readonly field?: (name: string) => CelType | undefined;
}

const simpleTypes = new Map<string, CelType>();

export function simple(kind: SimpleKind): CelType {
  const known = simpleTypes.get(kind);
  if (known !== undefined) return known;
  const made: CelType = { kind, name: kind, parameters: [] };
  simpleTypes.set(kind, made);
  return made;
}

export const dyn: CelType = simple("dyn");
export const errorType: CelType = simple("error");

export function listOf(items: CelType): CelType {
  return { kind: "list", name: "list", parameters: [items] };
}

export function mapOf(key: CelType, value: CelType): CelType {
  return { kind: "map", name: "map", parameters: [key, value] };
}

export function optionalOf(value: CelType): CelType {
  return { kind: "opaque", name: "optional_type", parameters: [value] };
}

export function structType(name: string, field: (name: string) => CelType | undefined): CelType {
  return { kind: "struct", name, parameters: [], field };
}

export function parameter(name: string): CelType {
  return { kind: "parameter", name, parameters: [] };
}

export function typeText({ kind, name, parameters }: CelType, depth = 0): string {
  visit(depth);
  if (kind === "error") return "!error!";
  if (kind === "null_type") return "null";
  step(name.length);
  return parameters.length === 0
    ? name
    : `${name}(${parameters.map((inner) => typeText(inner, depth + 1)).join(", ")})`;
}

export function isDynamic({ kind }: CelType): boolean {
  return kind === "dyn" || kind === "any";
}

export function sameType(left: CelType, right: CelType, depth = 0): boolean {
  visit(depth);
  return (
    left === right ||
    (left.kind === right.kind &&
      left.name === right.name &&
      left.parameters.length === right.parameters.length &&
      left.parameters.every((inner, i) => sameType(inner, right.parameters[i] as CelType, depth + 1)))
  );
}

/** Returns the type that an optional wraps, or the type itself. */
export function unwrapped(type: CelType): { readonly type: CelType; readonly isOptional: boolean } {
  const isOptional = type.kind === "opaque" && type.name === "optional_type";
  return { type: isOptional ? (type.parameters[0] ?? dyn) : type, isOptional };
}

/** The types inferred so far, by parameter name. */
export interface Bindings {
  get(name: string): CelType | undefined;
  set(name: string, type: CelType): void;
}

/** Substitutes the bindings. Unbound parameters become `whenFree`, or stay if it is absent. */
export function resolved(bindings: Bindings, type: CelType, whenFree?: CelType, depth = 0): CelType {
  visit(depth);
  if (type.kind === "parameter") {
    const known = bindings.get(type.name);
    return known === undefined ? (whenFree ?? type) : resolved(bindings, known, whenFree, depth + 1);
  }
  let parameters = type.parameters;
  for (let i = 0; i < parameters.length; i++) {
    const inner = resolved(bindings, parameters[i] as CelType, whenFree, depth + 1);
    if (inner !== parameters[i]) parameters = parameters.with(i, inner);
  }
  return parameters === type.parameters ? type : { kind: type.kind, name: type.name, parameters };
}

/** Unifies two types. It may have changed the bindings even if it fails. */
export function fits(bindings: Bindings, left: CelType, right: CelType, depth = 0): boolean {
  visit(depth);
  if (right.kind === "parameter") {
    const { valid, wasKnown } = bind(bindings, right, left, depth);
    if (valid || wasKnown) return valid;
  }
  if (left.kind === "parameter") return bind(bindings, left, right, depth).valid;
  if (isDynamic(left) || isDynamic(right) || left.kind === "error" || right.kind === "error") return true;
  if (left.kind === "null_type" || right.kind === "null_type") return nullable(left) && nullable(right);
  if (left.kind !== right.kind) return false;
  if (left.kind === "type") return true;
  if (left.name !== right.name || left.parameters.length !== right.parameters.length) return false;
  return left.parameters.every((inner, i) => fits(bindings, inner, right.parameters[i] as CelType, depth + 1));
}

function nullable({ kind }: CelType): boolean {
  return ["null_type", "opaque", "struct", "duration", "timestamp"].includes(kind);
}

/** Tries to bind a parameter to a type. This may generalize an existing binding. */
function bind(
  bindings: Bindings,
  free: CelType,
  type: CelType,
  depth: number,
): { readonly valid: boolean; readonly wasKnown: boolean } {
  if (sameType(free, type, depth)) return { valid: true, wasKnown: true };
  const known = bindings.get(free.name);
  if (known === undefined) {
    if (mentions(bindings, type, free, depth)) return { valid: false, wasKnown: false };
    bindings.set(free.name, type);
    return { valid: true, wasKnown: false };
  }
  if (sameType(known, type, depth)) return { valid: true, wasKnown: true };
  if (!fits(bindings, type, known, depth + 1)) return { valid: false, wasKnown: true };
  const general = isNotMoreSpecific(type, known, depth) ? type : known;
  if (!mentions(bindings, general, free, depth)) bindings.set(free.name, general);
  return { valid: true, wasKnown: true };
}

function mentions(bindings: Bindings, type: CelType, free: CelType, depth: number): boolean {
  visit(depth);
  if (type.kind !== "parameter") return type.parameters.some((inner) => mentions(bindings, inner, free, depth + 1));
  if (type.name === free.name) return true;
  const known = bindings.get(type.name);
  return known !== undefined && mentions(bindings, known, free, depth + 1);
}

export function mostGeneral(left: CelType, right: CelType): CelType {
  return isNotMoreSpecific(left, right, 0) ? left : right;
}

function isNotMoreSpecific(left: CelType, right: CelType, depth: number): boolean {
  visit(depth);
  if (left === right || isDynamic(left) || left.kind === "parameter") return true;
  if (isDynamic(right) || right.kind === "parameter" || left.kind !== right.kind || left.name !== right.name)
    return false;
  return (
    left.kind === "type" ||
    left.parameters.every((inner, i) => isNotMoreSpecific(inner, right.parameters[i] as CelType, depth + 1))
  );
}
