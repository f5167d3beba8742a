// Matches the requirements of a label selector in O(min(keys of the selector, labels of the object)). Testing each
// requirement in turn would cost a list the product of its terms and its objects.
import type { LabelRequirement, Labels } from "./label-selector.ts";

/** One optional sign and digits, within Go's int64. */
export const integerPattern = /^-?\d{1,18}$/;

/** Looking up this many keys costs less than enumerating an object's labels. */
const lookupsMax = 8;

/** All requirements on one key. */
interface Constraint {
  readonly key: string;
  isRequired: boolean;
  /** Any value, if undefined. */
  allowed: ReadonlySet<string> | undefined;
  excluded: Set<string> | undefined;
  above: bigint | undefined;
  below: bigint | undefined;
}

/** The sizes of label sets that were larger than a selector. A stale size only picks the slower of two equal tests. */
const knownSizes = new WeakMap<Labels, number>();

export class LabelIndex {
  readonly #byKey = new Map<string, Constraint>();
  readonly #required: Constraint[] = [];
  readonly #optional: Constraint[] = [];

  constructor(requirements: readonly LabelRequirement[]) {
    for (const requirement of requirements) {
      const { key } = requirement;
      const constraint = this.#byKey.get(key) ?? unconstrained(key);
      this.#byKey.set(key, constraint);
      narrow(constraint, requirement);
    }
    for (const constraint of this.#byKey.values()) {
      (constraint.isRequired ? this.#required : this.#optional).push(constraint);
    }
  }

  get keyCount(): number {
    return this.#byKey.size;
  }

  matches(labels: Labels): boolean {
    // Each key that passes is another label, so this loop ends with the labels.
    for (const constraint of this.#required) {
      if (!Object.hasOwn(labels, constraint.key) || !admits(constraint, labels)) return false;
    }
    const optional = this.#optional;
    if (optional.length <= lookupsMax || optional.length <= (knownSizes.get(labels) ?? 0)) {
      return optional.every((constraint) => !Object.hasOwn(labels, constraint.key) || admits(constraint, labels));
    }
    const keys = Object.keys(labels);
    if (keys.length > optional.length) knownSizes.set(labels, keys.length);
    return keys.every((key) => {
      const constraint = this.#byKey.get(key);
      return constraint === undefined || admits(constraint, labels);
    });
  }
}

function unconstrained(key: string): Constraint {
  return { key, isRequired: false, allowed: undefined, excluded: undefined, above: undefined, below: undefined };
}

function narrow(constraint: Constraint, { operator, values }: LabelRequirement): void {
  const { allowed, above, below } = constraint;
  constraint.isRequired ||= operator !== "!" && operator !== "!=" && operator !== "notin";
  switch (operator) {
    case "exists":
      return;
    case "!":
    case "=":
    case "==":
    case "in":
      constraint.allowed = new Set(allowed === undefined ? values : values.filter((value) => allowed.has(value)));
      return;
    case "!=":
    case "notin":
      constraint.excluded ??= new Set();
      for (const value of values) constraint.excluded.add(value);
      return;
    case "gt":
    case "lt": {
      const bound = BigInt(values[0] ?? "");
      if (operator === "gt" && (above === undefined || bound > above)) constraint.above = bound;
      if (operator === "lt" && (below === undefined || bound < below)) constraint.below = bound;
    }
  }
}

/** @param labels has the constraint's key */
function admits({ key, allowed, excluded, above, below }: Constraint, labels: Labels): boolean {
  const value = labels[key] as string;
  if (allowed?.has(value) === false || excluded?.has(value) === true) return false;
  if (above === undefined && below === undefined) return true;
  if (!integerPattern.test(value)) return false;
  const number = BigInt(value);
  return (above === undefined || number > above) && (below === undefined || number < below);
}
