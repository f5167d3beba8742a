// How a long operation reports its steps. The caller decides how to show them.

export interface Step {
  /** Replaces the detail behind the step's title. */
  detail(text: string): void;
}

export interface Progress {
  /** Runs `work` as a step. What it returns as `summary` stands behind the title when done. */
  step<T>(title: string, work: (step: Step) => Promise<T>, summary?: (result: T) => string): Promise<T>;
  note(text: string): void;
}
