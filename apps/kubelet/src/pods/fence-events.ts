// The warnings of node failover on one pod, each once for as long as its cause lasts.
import type { Pod } from "@triarch/apimachinery";
import { fenceAnnotationProblem } from "./fence-stop.ts";
import { eventsOf, type PodContext } from "./pod-context.ts";

const holdEventAfterMs = 10_000;

export class FenceEvents {
  readonly #context: PodContext;
  #holdEventAtMs: number | undefined;
  #annotationProblem: string | undefined;

  constructor(context: PodContext) {
    this.#context = context;
  }

  noteAnnotation(pod: Pod): void {
    const problem = fenceAnnotationProblem(pod, { hasGuard: this.#context.fence !== undefined });
    if (problem !== undefined && problem !== this.#annotationProblem)
      eventsOf(this.#context, pod)("Warning", "NotFenced", problem);
    this.#annotationProblem = problem;
  }

  /** Records an event when a wait for the node's guard or for a predecessor has lasted. */
  noteHold(pod: Pod, obstacle: string | undefined, reason: "Fenced" | "NotFenced"): void {
    const nowMs = this.#context.clock.monotonicMs();
    this.#holdEventAtMs = obstacle === undefined ? undefined : (this.#holdEventAtMs ?? nowMs + holdEventAfterMs);
    if (this.#holdEventAtMs === undefined || nowMs < this.#holdEventAtMs) return;
    this.#holdEventAtMs = Infinity;
    eventsOf(this.#context, pod)("Warning", reason, `The pod does not start, because ${obstacle}`);
  }
}
