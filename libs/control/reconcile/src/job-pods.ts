// The pods of a Job: how they are built, when they count as failed, and what the pod failure policy makes of that.
import type { Container, ContainerStatus, Job, Pod, PodFailurePolicyRule } from "@triarch/apimachinery";
import { isBeingDeleted, timeMs } from "./objects.ts";
import { compact, nameOf, podFromTemplate } from "./workload.ts";

/** Keeps a pod until its outcome is in the Job's status. */
export const jobTrackingFinalizer = "batch.kubernetes.io/job-tracking";
const indexKey = "batch.kubernetes.io/job-completion-index";
const failuresKey = "batch.kubernetes.io/job-index-failure-count";
const ignoredFailuresKey = "batch.kubernetes.io/job-index-ignored-failure-count";
const generateNameLengthMax = 58;

/** Whether the pod still has the tracking finalizer. */
export function isTracked(pod: Pod): boolean {
  return pod.metadata?.finalizers?.includes(jobTrackingFinalizer) === true;
}

/** -1 unless the pod has an index below the Job's `completions`. */
export function completionIndex(job: Job, pod: Pod): number {
  const index = pod.metadata?.annotations?.[indexKey] ?? "";
  return /^\d+$/.test(index) && Number(index) < (job.spec?.completions ?? 0) ? Number(index) : -1;
}

/** Whether a terminating pod holds its place until it has stopped. */
export function replacesOnlyFailed({ spec }: Job): boolean {
  return spec?.podReplacementPolicy === "Failed" || spec?.podFailurePolicy !== undefined;
}

/** By default a deleted pod counts as failed at once. */
export function hasFailed(job: Job, pod: Pod): boolean {
  const phase = pod.status?.phase;
  return phase === "Failed" || (phase !== "Succeeded" && isBeingDeleted(pod) && !replacesOnlyFailed(job));
}

/** Of regular and init containers. */
export function containerStatuses({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])];
}

/** The best available estimate of when the pod stopped. */
export function finishedAtMs(pod: Pod): number {
  const { creationTimestamp, deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata ?? {};
  const unready = pod.status?.conditions?.find(({ type, status }) => type === "Ready" && status === "False");
  const exitsMs = containerStatuses(pod).map(({ state }) => timeMs(state?.terminated?.finishedAt));
  if (exitsMs.length > 0 && !exitsMs.includes(0)) return Math.max(...exitsMs);
  if (deletionTimestamp !== undefined) return timeMs(deletionTimestamp) - Number(deletionGracePeriodSeconds) * 1_000;
  return timeMs(unready?.lastTransitionTime ?? creationTimestamp);
}

/** The action of the first rule that matches a failed pod; `Count` if none does. */
export function failureAction(job: Job, pod: Pod): { readonly action: string; readonly message: string } {
  for (const [i, rule] of (job.spec?.podFailurePolicy?.rules ?? []).entries()) {
    const cause = matchRule(rule, pod);
    if (cause !== undefined)
      return { action: rule.action, message: `${cause} matching ${rule.action} rule at index ${i}` };
  }
  return { action: "Count", message: "" };
}

function matchRule({ onExitCodes, onPodConditions = [] }: PodFailurePolicyRule, pod: Pod): string | undefined {
  const key = `${pod.metadata?.namespace}/${nameOf(pod)}`;
  for (const { name, state } of containerStatuses(pod)) {
    const code = state?.terminated?.exitCode ?? 0;
    if (onExitCodes === undefined || code === 0 || (onExitCodes.containerName ?? name) !== name) continue;
    if (onExitCodes.values.includes(code) === (onExitCodes.operator === "In"))
      return `Container ${name} for pod ${key} failed with exit code ${code}`;
  }
  const condition = pod.status?.conditions?.find(({ type, status }) =>
    onPodConditions.some((pattern) => pattern.type === type && (pattern.status ?? "True") === status),
  );
  return condition === undefined ? undefined : `Pod ${key} has condition ${condition.type}`;
}

/** The failures of an index up to and including `failed`. Each pod carries the counts of its predecessors. */
export function indexFailures(job: Job, failed: Pod | undefined): { readonly counted: number; readonly total: number } {
  if (failed === undefined) return { counted: 0, total: 0 };
  const read = (key: string): number => Number(failed.metadata?.annotations?.[key]) || 0;
  return {
    counted: read(failuresKey) + (failureAction(job, failed).action === "Ignore" ? 0 : 1),
    total: read(failuresKey) + read(ignoredFailuresKey) + 1,
  };
}

/** A pod of a non-indexed Job. */
export function jobPod(job: Job): ReturnType<typeof podFromTemplate> {
  const { metadata, spec } = podFromTemplate(job, job.spec?.template);
  return { metadata: { ...metadata, finalizers: [...new Set(metadata.finalizers).add(jobTrackingFinalizer)] }, spec };
}

/** @param replaces the last failed pod of the index, under `backoffLimitPerIndex` */
export function indexedJobPod(job: Job, index: number, replaces: Pod | undefined): Pod {
  const { metadata, spec } = jobPod(job);
  const annotations: Record<string, string> = { ...metadata.annotations, [indexKey]: String(index) };
  const { counted, total } = indexFailures(job, replaces);
  if (job.spec?.backoffLimitPerIndex !== undefined) annotations[failuresKey] = String(counted);
  if (total > counted) annotations[ignoredFailuresKey] = String(total - counted);
  const suffix = `-${index}-`;
  const generateName = nameOf(job).slice(0, generateNameLengthMax - suffix.length) + suffix;
  return {
    metadata: { ...metadata, generateName, annotations, labels: { ...metadata.labels, [indexKey]: String(index) } },
    spec: compact({
      ...spec,
      hostname: `${nameOf(job)}-${index}`,
      containers: spec.containers.map(withIndexVariable),
      initContainers: spec.initContainers?.map(withIndexVariable),
    }),
  };
}

function withIndexVariable(container: Container): Container {
  const { env = [] } = container;
  const name = "JOB_COMPLETION_INDEX";
  if (env.some((variable) => variable.name === name)) return container;
  return {
    ...container,
    env: [...env, { name, valueFrom: { fieldRef: { fieldPath: `metadata.labels['${indexKey}']` } } }],
  };
}
