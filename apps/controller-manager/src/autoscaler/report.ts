// The status and events of one evaluation of an autoscaler, in Kubernetes' words.
import type { HorizontalPodAutoscaler, HorizontalPodAutoscalerStatus } from "@triarch/apimachinery";
import type { EventRecorder } from "@triarch/client/internal";
import type { Now, PlannedEvent } from "@triarch/reconcile";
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

/** Collects the next status. */
export class Report {
  status: HorizontalPodAutoscalerStatus;
  readonly now: Now;
  readonly #autoscaler: HorizontalPodAutoscaler;
  readonly #recorder: EventRecorder;

  constructor(autoscaler: HorizontalPodAutoscaler, recorder: EventRecorder, now: Now) {
    this.status = autoscaler.status ?? { desiredReplicas: 0 };
    this.now = now;
    this.#autoscaler = autoscaler;
    this.#recorder = recorder;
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
    byType.set(type, {
      type,
      status,
      reason,
      message: message + detail,
      lastTransitionTime: unchanged?.lastTransitionTime ?? this.now.text,
    });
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
