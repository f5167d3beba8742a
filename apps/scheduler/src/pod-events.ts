// Events about pods. They are posted one at a time, so a burst of bindings goes first and its events follow.
import type { ObjectReference, Pod } from "@triarch/apimachinery";
import type { Clock, Rng } from "@triarch/base";
import { createEventRecorder, type EventRecorder, type KubeClient } from "@triarch/client";
import { identityOf } from "./pod-writer.ts";

/** Past this number new events are dropped. */
const backlogMax = 20_000;

type Reason = "Scheduled" | "Preempted" | "FailedScheduling" | "BindingConditionsPending";

interface Options {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly signal: AbortSignal;
  readonly onDropped: () => void;
}

export class PodEvents {
  readonly #options: Options;
  readonly #recorders = new Map<string, EventRecorder>();
  /** Keyed by pod and reason: a newer message replaces one that has not been posted. */
  readonly #backlog = new Map<
    string,
    { schedulerName: string; about: ObjectReference; reason: Reason; message: string }
  >();
  #draining: Promise<void> | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  record(schedulerName: string, pod: Pod, reason: Reason, message: string): void {
    if (this.#backlog.size >= backlogMax) return this.#options.onDropped();
    const about = { apiVersion: "v1", kind: "Pod", ...identityOf(pod) };
    this.#backlog.set(`${about.uid} ${reason}`, { schedulerName, about, reason, message });
    this.#draining ??= this.#drain();
  }

  async #drain(): Promise<void> {
    for (const [key, { schedulerName, about, reason, message }] of this.#backlog) {
      if (this.#options.signal.aborted) return;
      this.#backlog.delete(key);
      const recorder =
        this.#recorders.get(schedulerName) ?? createEventRecorder({ ...this.#options, component: schedulerName });
      this.#recorders.set(schedulerName, recorder);
      recorder.event(about, reason === "FailedScheduling" ? "Warning" : "Normal", reason, message);
      await recorder.flush();
    }
    this.#draining = undefined;
  }
}
