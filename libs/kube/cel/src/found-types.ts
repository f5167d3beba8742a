// What an expression tells of its free types while it is checked: `[]` is a list of something, until something is put in.
import type { Overload } from "./signatures.ts";
import { type Bindings, type CelType, dyn, fitAll, isDynamic, parameter, resolved, sameType } from "./types.ts";

export class FoundTypes {
  #bindings: Bindings = new Map();
  #freeCount = 0;

  newFree(): CelType {
    return parameter(`_var${this.#freeCount++}`);
  }

  /** The type with all that is known put in. @param whenFree what a free type without a meaning becomes; itself if absent */
  resolved(type: CelType, whenFree?: CelType): CelType {
    return resolved(this.#bindings, type, whenFree);
  }

  /** Remembers what must be so for them to fit. */
  fit(left: CelType, right: CelType): boolean {
    const found = fitAll(this.#bindings, [left], [right]);
    if (found !== undefined) this.#bindings = found;
    return found !== undefined;
  }

  /**
   * The overloads that fit, and the type of their results: `dyn` where it differs, undefined where none fits.
   * Remembers what must be so for them to fit.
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
      const fresh: Bindings = new Map(overload.free.map((free) => [free, this.newFree()]));
      const wanted = overload.args.map((arg) => resolved(fresh, arg));
      const found = fitAll(this.#bindings, argTypes, wanted);
      if (found === undefined) continue;
      this.#bindings = found;
      ids.push(overload.id);
      const type = resolved(found, resolved(fresh, overload.result));
      if (result === undefined) result = type;
      else if (!isDynamic(result) && !sameType(type, result)) result = dyn;
    }
    return { ids, result };
  }
}
