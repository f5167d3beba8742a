/** The loop variables in scope during a walk of the syntax tree. Entering a scope does not copy the outer ones. */
export class Locals<T> {
  readonly #values = new Map<string, T | undefined>();

  get(name: string): T | undefined {
    return this.#values.get(name);
  }

  /** Runs `walk` with the variables added. A later one hides an earlier one of the same name. */
  with<R>(variables: readonly (readonly [name: string, value: T])[], walk: () => R): R {
    const hidden = variables.map(([name]) => [name, this.#values.get(name)] as const);
    for (const [name, value] of variables) this.#values.set(name, value);
    const result = walk();
    for (const [name, value] of hidden) this.#values.set(name, value);
    return result;
  }
}
