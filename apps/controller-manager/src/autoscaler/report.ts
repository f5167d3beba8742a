// The status and events of one evaluation of an autoscaler, in Kubernetes' words.
import type { HorizontalPodAutoscaler, HorizontalPodAutoscalerStatus } from "@triarch/apimachinery";
import type { EventRecorder } from "@triarch/client";
import { compact, stableJson, type Now, type PlannedEvent } from "@triarch/reconcile";
import { referenceTo } from "../controller.ts";

/** By reason: the condition's type, its status, and the start of its message. */
const conditions = {
  SucceededGetScale: ["AbleToScale", "True", "the HPA controller was able to get the target's current scale"],
  FailedGetScale: ["AbleToScale", "False", "the HPA controller was unable to get the target's current scale: "],
  SucceededRescale: ["AbleToScale", "True", "the HPA controller was able to update the target scale to "],
  FailedUpdateScale: ["AbleToScale", "False", "the HPA controller was unable to update the target scale: "],
  ReadyForNewScale: ["AbleToScale", "True", "recommended size matches current size"],
  ScaleUpStabilized: [
    "AbleToScale",
    "True",
    "recent recommendations were lower than current one, applying the lowest recent recommendation",
  ],
  ScaleDownStabilized: [
    "AbleToScale",
    "True",
    "recent recommendations were higher than current one, applying the highest recent recommendation",
  ],
  ScalingDisabled: ["ScalingActive", "False", "scaling is disabled since the replica count of the target is zero"],
  InvalidSelector: ["ScalingActive", "False", "the HPA target's scale is missing a selector"],
  AmbiguousSelector: ["ScalingActive", "False", "the target is controlled by multiple HPAs: "],
  FailedGetMetric: ["ScalingActive", "False", "the HPA was unable to compute the replica count: "],
  ValidMetricFound: ["ScalingActive", "True", "the HPA was able to successfully calculate a replica count from "],
  ScaledToZero: ["ScaledToZero", "True", "the HPA controller scaled the workload to zero"],
  NotScaledToZero: ["ScaledToZero", "False", "the HPA controller did not scale the workload to zero"],
  DesiredWithinRange: ["ScalingLimited", "False", "the desired count is within the acceptable range"],
  ScaleUpLimit: [
    "ScalingLimited",
    "True",
    "the desired replica count is increasing faster than the maximum scale rate",
  ],
  ScaleDownLimit: [
    "ScalingLimited",
    "True",
    "the desired replica count is decreasing faster than the maximum scale rate",
  ],
  TooManyReplicas: ["ScalingLimited", "True", "the desired replica count is more than the maximum replica count"],
  TooFewReplicas: ["ScalingLimited", "True", "the desired replica count is less than the minimum replica count"],
} as const;

type Update = (autoscaler: HorizontalPodAutoscaler) => Promise<HorizontalPodAutoscaler>;

/** Collects the next status. */
export class Report {
  status: HorizontalPodAutoscalerStatus;
  readonly now: Now;
  #autoscaler: HorizontalPodAutoscaler;
  readonly #recorder: EventRecorder;
  readonly #update: Update;

  constructor(autoscaler: HorizontalPodAutoscaler, recorder: EventRecorder, update: Update, now: Now) {
    this.#update = update;
    this.status = autoscaler.status ?? { desiredReplicas: 0 };
    this.now = now;
    this.#autoscaler = autoscaler;
    this.#recorder = recorder;
  }

  /** Whether the autoscaler, and not a user, has set the target's replicas to zero. */
  get isScaledToZero(): boolean {
    return this.status.conditions?.some(({ type, status }) => type === "ScaledToZero" && status === "True") ?? false;
  }

  /** Writes the status if it has changed. */
  async save(): Promise<void> {
    const stored = this.#autoscaler.status;
    // The API of 1.36 drops a condition's observedGeneration, so its absence is no reason to write.
    const keepsGenerations = stored?.conditions?.some(({ observedGeneration }) => observedGeneration !== undefined);
    const conditions = this.status.conditions?.map((condition) =>
      keepsGenerations === true ? condition : { ...condition, observedGeneration: undefined },
    );
    if (
      stableJson({ currentReplicas: 0, ...this.status, conditions }) === stableJson({ currentReplicas: 0, ...stored })
    )
      return;
    this.#autoscaler = await this.#update({ ...this.#autoscaler, status: this.status });
  }

  /** Records that the target's scale has been read for the current spec. */
  observe(currentReplicas: number): void {
    this.set(compact({ currentReplicas, observedGeneration: this.#autoscaler.metadata?.generation }));
    this.condition("SucceededGetScale");
  }

  set(fields: Partial<HorizontalPodAutoscalerStatus>): void {
    this.status = { ...this.status, ...fields };
  }

  condition(name: keyof typeof conditions, detail = "", reason: string = name): void {
    const [type, status, message] = conditions[name];
    const unchanged = this.#autoscaler.status?.conditions?.find(
      (stored) => stored.type === type && stored.status === status,
    );
    const byType = new Map(this.status.conditions?.map((condition) => [condition.type, condition]));
    byType.set(
      type,
      compact({
        type,
        status,
        reason,
        message: message + detail,
        lastTransitionTime: unchanged?.lastTransitionTime ?? this.now.text,
        observedGeneration: this.#autoscaler.metadata?.generation,
      }),
    );
    this.set({ conditions: [...byType.values()] });
  }

  event(type: PlannedEvent["type"], reason: string, message: string): void {
    this.#recorder.event(
      referenceTo(this.#autoscaler, "autoscaling/v2", "HorizontalPodAutoscaler"),
      type,
      reason,
      message,
    );
  }
}
