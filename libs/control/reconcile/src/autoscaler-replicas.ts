// Computes the replica count that one metric recommends: ceil(replicas * usage / target), outside a tolerance, and
// damped by pods whose usage is unknown. All values are in thousandths of the metric's unit.
import {
  isReady,
  parseQuantity,
  quantityMilliValue,
  quantityText,
  type MetricTarget,
  type MetricValueStatus,
  type Pod,
} from "@triarch/apimachinery";
import { isBeingDeleted, timeMs } from "./objects.ts";
import { nameOf } from "./workload.ts";

/** A starting pod uses more CPU than it will later, so its samples count only once it has been ready for a whole window. */
const cpuInitializationMs = 300_000;
const initialReadinessMs = 30_000;

/** One pod's value of a metric. */
export interface PodSample {
  readonly milli: number;
  readonly windowStartMs: number;
}

/** The scaled workload as it is now. */
export interface ScaledWorkload {
  readonly replicas: number;
  readonly pods: readonly Pod[];
  readonly tolerance: { readonly up: number; readonly down: number };
  readonly nowMs: number;
}

/** One metric's recommendation, and the value to show in the status. */
export interface ReplicaProposal {
  readonly replicas: number;
  readonly current: MetricValueStatus;
}

/** A metric with a value per pod. `resource` and `container` say which requests a utilization refers to. */
export interface PodMetric {
  readonly target: MetricTarget;
  readonly samples: ReadonlyMap<string, PodSample>;
  readonly resource?: string;
  readonly container?: string | undefined;
}

/** A quantity in thousandths. */
export function milliOf(quantity = "0"): number {
  return Number(quantityMilliValue(parseQuantity(String(quantity))));
}

/** @throws Error if no ready pod has a sample, or a utilization target lacks requests */
export function proposeFromPods(workload: ScaledWorkload, metric: PodMetric): ReplicaProposal {
  const { target, samples } = metric;
  const percent = target.averageValue === undefined ? target.averageUtilization : undefined;
  const goal = percent ?? milliOf(target.averageValue);
  const {
    ready = [],
    unready = [],
    missing = [],
  } = Object.groupBy(workload.pods, (pod) => classify(pod, metric, workload.nowMs));
  if (ready.length === 0) throw new Error("did not receive metrics for targeted pods (pods might be unready)");
  // Usage divided by weight is in the target's unit: percent of requests, or value per pod.
  const weight = (pods: readonly Pod[]): number =>
    percent === undefined ? pods.length : sum(pods.map((pod) => requestOf(pod, metric))) / 100;
  const level = (total: number, pods: readonly Pod[]): number => Math.floor(total / weight(pods) + 1e-9);
  if (weight(ready) === 0) throw new Error(`the targeted pods request no ${metric.resource}`);
  const usage = sum(ready.map((pod) => samples.get(nameOf(pod))?.milli ?? 0));
  const measured = level(usage, ready);
  const current = {
    averageValue: milliText(usage / ready.length),
    ...(percent === undefined ? {} : { averageUtilization: measured }),
  };
  // Unknown pods are assumed idle when scaling up, and fully used when scaling down.
  const up = measured > goal;
  const counted = [...ready, ...missing, ...(up ? unready : [])];
  const assumed = up ? 0 : weight(missing) * (percent === undefined ? goal : Math.max(100, goal));
  const adjusted = level(usage + assumed, counted);
  const replicas = Math.ceil((adjusted * counted.length) / goal);
  const reversed = counted.length > ready.length && (adjusted > goal !== up || replicas > workload.replicas !== up);
  return { replicas: reversed || isTolerated(adjusted / goal, workload) ? workload.replicas : replicas, current };
}

/** For Object and External metrics, which have one value for the whole workload. */
export function proposeFromTotal(workload: ScaledWorkload, target: MetricTarget, milli: number): ReplicaProposal {
  const { replicas, pods } = workload;
  if (target.averageValue !== undefined) {
    const needed = milli / milliOf(target.averageValue);
    const current = { averageValue: milliText(Math.ceil(milli / Math.max(1, replicas))) };
    return { replicas: isTolerated(needed / replicas, workload) ? replicas : Math.ceil(needed), current };
  }
  const ratio = milli / milliOf(target.value);
  const current = { value: milliText(milli) };
  if (replicas === 0) return { replicas: Math.ceil(ratio), current };
  return {
    replicas: isTolerated(ratio, workload) ? replicas : Math.ceil(ratio * pods.filter(isReady).length),
    current,
  };
}

function classify(
  pod: Pod,
  { samples, resource }: PodMetric,
  nowMs: number,
): "ready" | "unready" | "missing" | "ignored" {
  const { phase, startTime, conditions } = pod.status ?? {};
  if (isBeingDeleted(pod) || phase === "Failed") return "ignored";
  if (phase === "Pending") return "unready";
  const sample = samples.get(nameOf(pod));
  if (sample === undefined) return "missing";
  if (resource !== "cpu") return "ready";
  const condition = conditions?.find(({ type }) => type === "Ready");
  if (condition === undefined || startTime === undefined) return "unready";
  const [startedMs, changedMs] = [timeMs(startTime), timeMs(condition.lastTransitionTime)];
  const unready =
    nowMs < startedMs + cpuInitializationMs
      ? condition.status === "False" || sample.windowStartMs < changedMs
      : condition.status === "False" && changedMs < startedMs + initialReadinessMs;
  return unready ? "unready" : "ready";
}

function requestOf(pod: Pod, { resource = "", container }: PodMetric): number {
  const podLevel = pod.spec?.resources?.requests?.[resource];
  if (container === undefined && podLevel !== undefined) return milliOf(podLevel);
  const sidecars = (pod.spec?.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === "Always");
  const containers = [...(pod.spec?.containers ?? []), ...sidecars].filter(({ name }) => (container ?? name) === name);
  const lacking = containers.find(({ resources }) => resources?.requests?.[resource] === undefined);
  if (lacking !== undefined)
    throw new Error(`missing request for ${resource} in container ${lacking.name} of Pod ${nameOf(pod)}`);
  return sum(containers.map(({ resources }) => milliOf(resources?.requests?.[resource])));
}

function isTolerated(ratio: number, { tolerance }: ScaledWorkload): boolean {
  return 1 - tolerance.down <= ratio && ratio <= 1 + tolerance.up;
}

function milliText(milli: number): string {
  return quantityText({ nanos: BigInt(Math.floor(milli)) * 1_000_000n, format: "decimalSI" });
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
