// Reports why an object has no rules, with a Warning event and a log line.
import type { ObjectReference } from "@triarch/apimachinery";
import type { EventRecorder } from "@triarch/client";
import type { Logger } from "@triarch/telemetry";

export interface Problem {
  readonly object: ObjectReference;
  readonly reason: string;
  readonly message: string;
}

/** Problems that one call reports; the others follow with later calls. */
const newProblemsMax = 20;

export class ProblemReporter {
  readonly #recorder: Pick<EventRecorder, "event">;
  readonly #logger: Logger;
  /** Only scopes that have problems now. */
  readonly #reported = new Map<string, ReadonlySet<string>>();

  constructor(recorder: Pick<EventRecorder, "event">, logger: Logger) {
    this.#recorder = recorder;
    this.#logger = logger;
  }

  /** Replaces the problems of a scope, such as one Service, and reports those that it did not have before. */
  report(scope: string, problems: readonly Problem[]): void {
    const before = this.#reported.get(scope);
    const current = new Set<string>();
    let count = 0;
    for (const problem of problems) {
      const key = JSON.stringify(problem);
      if (before?.has(key) === true) current.add(key);
      if (current.has(key) || count >= newProblemsMax) continue;
      count += 1;
      current.add(key);
      const { object, reason, message } = problem;
      this.#recorder.event(object, "Warning", reason, message);
      this.#logger.warn({ kind: object.kind, namespace: object.namespace, name: object.name, reason }, message);
    }
    if (current.size === 0) this.#reported.delete(scope);
    else this.#reported.set(scope, current);
  }
}
