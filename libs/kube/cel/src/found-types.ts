// Infers type variables during checking. For example, the item type of `[]` is unknown until an item is added.
import type { Overload } from "./signatures.ts";
import { step } from "./steps.ts";
import { type Bindings, type CelType, dyn, fits, isDynamic, parameter, resolved, sameType } from "./types.ts";

/** What a new type variable costs, compared with visiting a type. */
const stepsPerVariable = 5;

export class FoundTypes {
  readonly #bound = new Map<string, CelType | undefined>();
  /** What the running unification has overwritten, so that a failure can restore it. */
  readonly #trail: (readonly [name: string, type: CelType | undefined])[] = [];
  readonly #bindings: Bindings = {
    get: (name) => this.#bound.get(name),
    set: (name, type) => {
      this.#trail.push([name, this.#bound.get(name)]);
      this.#bound.set(name, type);
    },
  };
  #freeCount = 0;

  newFree(): CelType {
    step(stepsPerVariable);
    return parameter(`_var${this.#freeCount++}`);
  }

  /** Substitutes the inferred types. Unbound type variables become `whenFree`, or stay if it is absent. */
  resolved(type: CelType, whenFree?: CelType): CelType {
    return resolved(this.#bindings, type, whenFree);
  }

  /** Unifies two types, and records the bindings if that succeeds. */
  fit(left: CelType, right: CelType): boolean {
    return this.#fitAll([left], [right]);
  }

  /**
   * Returns the matching overloads and their result type, which is `dyn` if they differ and undefined if none matches.
   * Records the bindings that the matches require.
   */
  overload(
    overloads: readonly Overload[],
    isMethod: boolean,
    argTypes: readonly CelType[],
  ): { readonly ids: readonly string[]; readonly result: CelType | undefined } {
    const ids: string[] = [];
    let result: CelType | undefined;
    for (const overload of overloads) {
      if (overload.isMethod !== isMethod) continue;
      const fresh =
        overload.free.length === 0 ? undefined : new Map(overload.free.map((free) => [free, this.newFree()]));
      const wanted = fresh === undefined ? overload.args : overload.args.map((arg) => resolved(fresh, arg));
      if (!this.#fitAll(argTypes, wanted)) continue;
      ids.push(overload.id);
      const type = fresh === undefined ? overload.result : this.resolved(resolved(fresh, overload.result));
      if (result === undefined) result = type;
      else if (!isDynamic(result) && !sameType(type, result)) result = dyn;
    }
    return { ids, result };
  }

  #fitAll(given: readonly CelType[], wanted: readonly CelType[]): boolean {
    if (given.length !== wanted.length) return false;
    const isFit = given.every((type, i) => fits(this.#bindings, type, wanted[i] as CelType));
    for (let last = this.#trail.pop(); last !== undefined; last = this.#trail.pop()) {
      if (!isFit) this.#bound.set(...last);
    }
    return isFit;
  }
}
