// Job: one round of running pods to completion.
import { isReady, type Job, type JobStatus, type Pod } from "@triarch/apimachinery";
import type { Now } from "./deployment.ts";
import { deadlineLeftMs, interimConditions, jobOutcome, trueCondition, type JobOutcome } from "./job-outcome.ts";
import {
  completionIndex,
  finishedAtMs,
  indexedJobPod,
  indexFailures,
  isTracked,
  jobPod,
  replacesOnlyFailed,
} from "./job-pods.ts";
import {
  advanceBackoff,
  backoffLeftMs,
  isIndexed,
  recordPods,
  tallyJob,
  type JobBackoff,
  type JobTally,
} from "./job-tally.ts";
import { isActive, isBeingDeleted, isTerminating } from "./objects.ts";
import { hasEnded } from "./pod-garbage.ts";
import { burstReplicasMax, rankForDeletion } from "./replica-set.ts";
import { compact, soonest, type PlannedEvent } from "./workload.ts";

/** To be carried out in this order, stopping at a failure: `status`, `untrack`, `remove`, `create`. */
export interface JobPlan {
  readonly status: JobStatus;
  readonly events: readonly PlannedEvent[];
  /** The input of the next round, once `status` is stored. */
  readonly backoff: JobBackoff;
  /** Pods whose finalizer is removed. That includes those in `remove`, which would otherwise count as failures. */
  readonly untrack: readonly Pod[];
  readonly remove: readonly Pod[];
  readonly create: readonly Pod[];
  readonly againAfterMs: number | undefined;
}

/**
 * @param job an unfinished Job
 * @param lastBackoff undefined after a leader change; it is then rebuilt from the pods that still exist
 */
export function planJob(job: Job, pods: readonly Pod[], now: Now, lastBackoff?: JobBackoff): JobPlan {
  const tally = tallyJob(job, pods);
  const outcome = jobOutcome(job, pods, tally, now.ms);
  const { counters, recorded, untrack } = recordPods(job, pods, tally, outcome?.type);
  const backoff = advanceBackoff(
    job,
    recorded,
    lastBackoff ??
      advanceBackoff(
        job,
        pods.filter((pod) => hasEnded(pod) && !isTracked(pod)),
      ),
  );
  const active = pods.filter(isActive);
  const wanted = outcome === undefined ? wantedActive(job, tally, active.length) : 0;
  const remove = isBeingDeleted(job) ? [] : surplus(job, active, wanted).slice(0, burstReplicasMax);
  const waitMs = job.spec?.backoffLimitPerIndex === undefined ? backoffLeftMs(backoff, now.ms) : 0;
  const mayCreate = !isBeingDeleted(job) && remove.length === 0 && waitMs === 0;
  const { create, waitsMs } = missingPods(job, pods, tally, mayCreate ? wanted : 0, now.ms);
  const observed = compact<JobStatus>({
    ...counters,
    active: active.length || undefined,
    ready: active.filter(isReady).length,
    terminating: pods.filter(isTerminating).length,
  });
  const stopped = pods.every((pod) => hasEnded(pod) && !isTracked(pod));
  return {
    ...(outcome === undefined ? runningStatus(job, observed, now) : endingStatus(observed, outcome, stopped, now)),
    backoff,
    untrack: outcome === undefined ? [...untrack, ...remove.filter(isTracked)] : untrack,
    remove,
    create,
    againAfterMs: soonest([waitMs, ...waitsMs, deadlineLeftMs(job, now.ms)]),
  };
}

function wantedActive(job: Job, { succeeded }: JobTally, active: number): number {
  const { suspend = false, parallelism = 1, completions } = job.spec ?? {};
  if (suspend) return 0;
  // In a work queue, the first success means that no work is left for new pods.
  if (completions === undefined) return succeeded > 0 ? active : parallelism;
  return Math.max(0, Math.min(parallelism, completions - succeeded));
}

/** The pods beyond `wanted`, and those with an invalid or duplicate index. The most advanced pods stay. */
function surplus(job: Job, active: readonly Pod[], wanted: number): readonly Pod[] {
  // An active pod without the finalizer is one whose removal was interrupted. Its outcome could not be counted.
  const candidates = rankForDeletion(active.filter(isTracked), []).toReversed();
  const kept = new Map<number, Pod>();
  for (const [position, pod] of candidates.entries()) {
    const slot = isIndexed(job) ? completionIndex(job, pod) : position;
    if (slot >= 0 && !kept.has(slot) && kept.size < wanted) kept.set(slot, pod);
  }
  const staying = new Set(kept.values());
  return active.filter((pod) => !staying.has(pod));
}

function missingPods(
  job: Job,
  pods: readonly Pod[],
  tally: JobTally,
  wanted: number,
  nowMs: number,
): { create: Pod[]; waitsMs: number[] } {
  const occupying = pods.filter((pod) => isActive(pod) || (isTerminating(pod) && replacesOnlyFailed(job)));
  const count = Math.max(0, Math.min(burstReplicasMax, wanted - occupying.length));
  if (!isIndexed(job)) return { create: new Array<Pod>(count).fill(jobPod(job)), waitsMs: [] };
  const taken = tally.completedIndexes
    .union(tally.failedIndexes)
    .with(occupying.map((pod) => completionIndex(job, pod)));
  const create: Pod[] = [];
  const waitsMs: number[] = [];
  for (const index of taken.missing(job.spec?.completions ?? 0).take(count)) {
    const failed = tally.awaitingReplacement.get(index);
    const waitMs = backoffLeftMs(
      { failures: indexFailures(job, failed).total, lastFailureMs: finishedAtMs(failed ?? {}) },
      nowMs,
    );
    if (waitMs > 0) waitsMs.push(waitMs);
    else create.push(indexedJobPod(job, index, failed));
  }
  return { create, waitsMs };
}

type Report = Pick<JobPlan, "status" | "events">;

function runningStatus(job: Job, observed: JobStatus, now: Now): Report {
  const suspend = job.spec?.suspend === true;
  if (suspend === (trueCondition(job, "Suspended") !== undefined)) {
    return { status: suspend ? observed : { startTime: now.text, ...observed }, events: [] };
  }
  const [reason, message] = suspend ? ["Suspended", "Job suspended"] : ["Resumed", "Job resumed"];
  const condition = { type: "Suspended", status: suspend ? "True" : "False", reason: `Job${reason}`, message };
  return {
    status: compact({ ...withCondition(observed, condition, now), startTime: suspend ? undefined : now.text }),
    events: [{ type: "Normal", reason, message }],
  };
}

function endingStatus(observed: JobStatus, outcome: JobOutcome, stopped: boolean, now: Now): Report {
  const interim = withCondition(
    { startTime: now.text, ...observed },
    { ...outcome, type: interimConditions[outcome.type], status: "True" },
    now,
  );
  if (!stopped) return { status: interim, events: [] };
  const status = withCondition(interim, { ...outcome, status: "True" }, now);
  if (outcome.type === "Failed") return { status, events: [{ ...outcome, type: "Warning" }] };
  return {
    status: { ...status, completionTime: now.text },
    events: [{ type: "Normal", reason: "Completed", message: "Job completed" }],
  };
}

function withCondition(
  status: JobStatus,
  condition: Record<"type" | "status" | "reason" | "message", string>,
  now: Now,
): JobStatus {
  const { conditions = [] } = status;
  if (conditions.find(({ type }) => type === condition.type)?.status === condition.status) return status;
  const others = conditions.filter(({ type }) => type !== condition.type);
  return {
    ...status,
    conditions: [...others, { ...condition, lastProbeTime: now.text, lastTransitionTime: now.text }],
  };
}
