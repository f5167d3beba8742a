/** A top-level test of a file. A check such as lint counts as one test. */
export interface TestCase {
  readonly name: string;
  readonly result: "passed" | "failed" | "skipped";
  readonly skipReason?: string;
  readonly durationMs: number;
}

/** The result of one test file or check. */
export interface Outcome {
  readonly name: string;
  readonly cases: readonly TestCase[];
  /** Empty unless something failed. */
  readonly output: string;
  readonly durationMs: number;
}

export function count(outcomes: readonly Outcome[], result: TestCase["result"]): number {
  return outcomes.flatMap(({ cases }) => cases).filter((test) => test.result === result).length;
}

export function summary(outcomes: readonly Outcome[]): string {
  return (["passed", "failed", "skipped"] as const).map((result) => `${count(outcomes, result)} ${result}`).join(", ");
}

export function failure(name: string): TestCase {
  return { name, result: "failed", durationMs: 0 };
}
