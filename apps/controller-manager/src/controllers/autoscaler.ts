// HorizontalPodAutoscaler: each period, reads the target's scale and metrics, and applies the highest recommendation.
import {
  parseLabelSelector,
  type HorizontalPodAutoscaler,
  type HorizontalPodAutoscalerSpec,
  type MetricSpec,
  type Pod,
  type Scale,
} from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { objectKey, resourceRefs } from "@triarch/client";
import { extendSeries, limitScaling, milliOf, nameOf, stableJson, type ScalingSeries } from "@triarch/reconcile";
import { readMetric, type MetricReading, type MetricScope } from "../autoscaler/metrics.ts";
import { Report } from "../autoscaler/report.ts";
import { nowOf, queueController, type Controller, type ControllerContext } from "../controller.ts";
import { hasCode } from "../toolkit/errors.ts";
import { Scales } from "../toolkit/scales.ts";
import { WriteBarrier } from "../toolkit/write-barrier.ts";

const ref = resourceRefs.horizontalPodAutoscalers;
const defaultTolerance = "0.1";
/** How often to check whether the cache shows the last status. */
const barrierPollMs = 100;

interface Evaluation {
  readonly context: ControllerContext;
  readonly scales: Scales;
  readonly namespace: string;
  readonly spec: HorizontalPodAutoscalerSpec;
  /** The autoscalers with the same target, including this one. */
  readonly rivals: readonly string[];
  readonly history: { recommendations: ScalingSeries; changes: ScalingSeries };
  readonly report: Report;
}

interface Decision {
  readonly replicas: number;
  readonly reason: string;
}

/** History is kept in memory. A new leader starts it at the current size, so it waits a full window to scale down. */
export function autoscalerController(context: ControllerContext): Controller {
  const { client, informers, clock, options } = context;
  const autoscalers = informers.get<HorizontalPodAutoscaler>(ref);
  informers.get(resourceRefs.pods);
  const byTarget = informers.index<HorizontalPodAutoscaler>(ref, "target", (autoscaler) => [targetKey(autoscaler)]);
  const recorder = context.recorder("horizontal-pod-autoscaler");
  const scales = new Scales(context);
  const histories = new Map<string, Evaluation["history"]>();
  const barriers = new Map<string, WriteBarrier>();

  async function reconcile(key: string): Promise<number | void> {
    const autoscaler = autoscalers.lister.get(key);
    if (autoscaler?.spec === undefined) return;
    if ((await barriers.get(key)?.isOpen()) === false) return barrierPollMs;
    const barrier = new WriteBarrier(context);
    barriers.set(key, barrier);
    const update = (next: HorizontalPodAutoscaler) =>
      barrier.track(ref, next, client.update(ref, next, { subresource: "status" }));
    const history = histories.get(key) ?? { recommendations: [], changes: [] };
    histories.set(key, history);
    const report = new Report(autoscaler, recorder, update, nowOf(clock));
    const rivals = byTarget(targetKey(autoscaler)).map(nameOf);
    await evaluate({
      context,
      scales,
      namespace: autoscaler.metadata?.namespace ?? "",
      spec: autoscaler.spec,
      rivals,
      history,
      report,
    });
    await report.save();
    return options.autoscalerSyncPeriodMs ?? 15_000;
  }

  const controller = queueController(context, "horizontal-pod-autoscaler", { concurrency: 5, reconcile });
  autoscalers.onChange((event) => {
    const key = objectKey(event.object);
    if (event.type === "deleted") {
      histories.delete(key);
      barriers.delete(key);
    } else if (event.type === "added" || stableJson(event.previous.spec) !== stableJson(event.object.spec))
      controller.queue.add(key);
  });
  return controller;
}

function targetKey({ metadata, spec }: HorizontalPodAutoscaler): string {
  return `${metadata?.namespace}/${spec?.scaleTargetRef.kind}/${spec?.scaleTargetRef.name}`;
}

async function evaluate(evaluation: Evaluation): Promise<void> {
  const { scales, namespace, spec, history, report } = evaluation;
  const scale = await scales.get(namespace, spec.scaleTargetRef).catch(messageOf);
  if (typeof scale === "string") {
    report.event("Warning", "FailedGetScale", scale);
    return report.condition("FailedGetScale", scale);
  }
  const current = scale.spec?.replicas ?? 0;
  report.observe(current);
  // A user has started the workload, and may stop it again.
  if (current > 0 && report.isScaledToZero) report.condition("NotScaledToZero");
  if (history.recommendations.length === 0) history.recommendations = [{ atMs: report.now.ms, replicas: current }];
  const decision = await decide(evaluation, scale, current);
  if (decision === undefined) return;
  const { replicas, reason } = decision;
  if (replicas === current) return report.set({ desiredReplicas: replicas });
  if (replicas === 0) {
    // Without the condition the workload would never be started again, so it is stored first.
    report.condition("ScaledToZero");
    await report.save();
  }
  try {
    await scales.set(spec.scaleTargetRef, scale, replicas);
  } catch (error) {
    if (hasCode(error, 409)) throw error;
    report.event("Warning", "FailedRescale", `New size: ${replicas}; reason: ${reason}; error: ${messageOf(error)}`);
    return report.condition("FailedUpdateScale", messageOf(error));
  }
  history.changes = extendSeries(history.changes, { atMs: report.now.ms, replicas: replicas - current });
  report.set({ desiredReplicas: replicas, lastScaleTime: report.now.text });
  report.condition("SucceededRescale", String(replicas));
  if (replicas > 0) report.condition("NotScaledToZero");
  report.event("Normal", "SuccessfulRescale", `New size: ${replicas}; reason: ${reason}`);
}

async function decide(evaluation: Evaluation, scale: Scale, current: number): Promise<Decision | void> {
  const { context, spec, rivals, history, report } = evaluation;
  const { minReplicas = 1, maxReplicas } = spec;
  if (current === 0 && !report.isScaledToZero) {
    report.set({ desiredReplicas: 0 });
    return report.condition("ScalingDisabled");
  }
  if (current > maxReplicas)
    return { replicas: maxReplicas, reason: "Current number of replicas above Spec.MaxReplicas" };
  if (current < minReplicas)
    return { replicas: minReplicas, reason: "Current number of replicas below Spec.MinReplicas" };
  if (!scale.status?.selector) return report.condition("InvalidSelector");
  if (rivals.length > 1) return report.condition("AmbiguousSelector", rivals.join(", "));
  const highest = await highestReading(
    metricScope(evaluation, scale.status.selector, current),
    spec.metrics ?? [],
    report,
  );
  if (highest === undefined) return;
  const defaultDownWindowMs = context.options.autoscalerDownscaleStabilizationMs ?? 300_000;
  const { replicas, stabilization, limit } = limitScaling(spec, {
    ...history,
    current,
    proposed: highest.replicas,
    defaultDownWindowMs,
    nowMs: report.now.ms,
  });
  history.recommendations = extendSeries(history.recommendations, { atMs: report.now.ms, replicas: highest.replicas });
  report.condition("ValidMetricFound", highest.description);
  report.condition(stabilization);
  report.condition(limit);
  return { replicas, reason: replicas > current ? `${highest.description} above target` : "All metrics below target" };
}

function metricScope(
  { context, scales, namespace, spec, report }: Evaluation,
  labelSelector: string,
  replicas: number,
): MetricScope {
  const matcher = parseLabelSelector(labelSelector);
  const equalities = matcher.requirements.filter(({ operator }) => operator === "=");
  const matchLabels = Object.fromEntries(equalities.map(({ key, values }) => [key, values[0] ?? ""]));
  const pods = context.informers
    .select<Pod>(resourceRefs.pods, namespace, { matchLabels })
    .filter((pod) => matcher.matches(pod.metadata?.labels));
  const tolerance = {
    up: milliOf(spec.behavior?.scaleUp?.tolerance ?? defaultTolerance) / 1_000,
    down: milliOf(spec.behavior?.scaleDown?.tolerance ?? defaultTolerance) / 1_000,
  };
  return {
    client: context.client,
    scales,
    namespace,
    labelSelector,
    workload: { replicas, pods, tolerance, nowMs: report.now.ms },
  };
}

/** While any metric is unavailable, the others may scale up but not down. */
async function highestReading(
  scope: MetricScope,
  metrics: readonly MetricSpec[],
  report: Report,
): Promise<MetricReading | void> {
  const results = await Promise.all(
    metrics.map((metric) =>
      readMetric(scope, metric).catch((error: unknown) => ({
        metric,
        reason: `FailedGet${metric.type}Metric`,
        message: messageOf(error),
      })),
    ),
  );
  report.set({ currentMetrics: results.map((result) => ("status" in result ? result.status : { type: "" })) });
  const [highest] = results
    .filter((result) => "status" in result)
    .sort((left, right) => right.replicas - left.replicas);
  const failures = results.filter((result) => "reason" in result);
  for (const { reason, message } of failures) report.event("Warning", reason, message);
  if (failures[0] === undefined || (highest?.replicas ?? -1) >= scope.workload.replicas) return highest;
  const { metric, reason, message } = failures[0];
  const subject = metric.resource === undefined ? metric.type.toLowerCase() : `${metric.resource.name} resource`;
  report.condition("FailedGetMetric", message, reason);
  report.event(
    "Warning",
    "FailedComputeMetricsReplicas",
    `invalid metrics (${failures.length} invalid out of ${metrics.length}), first error is: failed to get ${subject} metric value: ${message}`,
  );
}
