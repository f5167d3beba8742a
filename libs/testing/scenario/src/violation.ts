/** In the order of their numbers. docs/internals/scenarios.md states them. */
const promises = [
  "writes",
  "reads",
  "one failure",
  "one cluster",
  "status is true",
  "backups only get safer",
  "a copy is inert",
  "revocation is final",
  "no dead end",
  "tenants",
  "input",
  "one writer",
  "no silent substitute",
  "ready is true",
  "the host",
  "data",
] as const;
export type PromiseName = (typeof promises)[number];

/** A broken promise. It ends the scenario, whereas any other error of a step may be the effect of an accident. */
export class Violation extends Error {
  override readonly name = "Violation";
  readonly promise: PromiseName;

  constructor(promise: PromiseName, detail: string) {
    super(`promise ${promises.indexOf(promise) + 1} (${promise}): ${detail}`);
    this.promise = promise;
  }
}

export function demand(holds: boolean, promise: PromiseName, detail: string): asserts holds {
  if (!holds) throw new Violation(promise, detail);
}

/** For a condition that may still come true, as in `Time.until`. */
export function expect(holds: boolean, detail: string): asserts holds {
  if (!holds) throw new Error(detail);
}
