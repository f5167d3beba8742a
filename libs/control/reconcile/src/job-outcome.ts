// Decides whether a Job has succeeded or failed. The decision is stored as an interim condition and never revised.
import type { Job, JobCondition, Pod } from "@triarch/apimachinery";
import { IndexSet } from "./index-set.ts";
import { containerStatuses, failureAction, hasFailed } from "./job-pods.ts";
import type { JobTally } from "./job-tally.ts";
import { isActive, timeMs } from "./objects.ts";

/** The condition that the Job gets once its pods have stopped. */
export interface JobOutcome {
  readonly type: "Complete" | "Failed";
  readonly reason: string;
  readonly message: string;
}

/** The condition that announces each outcome. */
export const interimConditions = { Complete: "SuccessCriteriaMet", Failed: "FailureTarget" } as const;

/** The condition of this type, if it is True. */
export function trueCondition(job: Job, type: string): JobCondition | undefined {
  return job.status?.conditions?.find((condition) => condition.type === type && condition.status === "True");
}

/** Complete or Failed; undefined while the Job runs. */
export function finishedCondition(job: Job): JobCondition | undefined {
  return trueCondition(job, "Complete") ?? trueCondition(job, "Failed");
}

/** Time until `ttlSecondsAfterFinished` expires; undefined if it is not running. */
export function ttlLeftMs(job: Job, nowMs: number): number | undefined {
  const [finishedAt, seconds] = [finishedCondition(job)?.lastTransitionTime, job.spec?.ttlSecondsAfterFinished];
  return finishedAt === undefined || seconds === undefined ? undefined : timeMs(finishedAt) + seconds * 1_000 - nowMs;
}

/** Time until `activeDeadlineSeconds` expires; undefined if it is not running. */
export function deadlineLeftMs(job: Job, nowMs: number): number | undefined {
  const { activeDeadlineSeconds, suspend = false } = job.spec ?? {};
  if (activeDeadlineSeconds === undefined || suspend) return undefined;
  const resuming = trueCondition(job, "Suspended") !== undefined;
  const startedMs = resuming ? nowMs : timeMs(job.status?.startTime) || nowMs;
  return startedMs + Number(activeDeadlineSeconds) * 1_000 - nowMs;
}

/** Failure takes precedence over success. */
export function jobOutcome(job: Job, pods: readonly Pod[], tally: JobTally, nowMs: number): JobOutcome | undefined {
  for (const type of ["Complete", "Failed"] as const) {
    const decided = trueCondition(job, interimConditions[type]);
    if (decided !== undefined) return { type, reason: decided.reason ?? "", message: decided.message ?? "" };
  }
  return failure(job, pods, tally, nowMs) ?? success(job, pods, tally);
}

function failure(job: Job, pods: readonly Pod[], tally: JobTally, nowMs: number): JobOutcome | undefined {
  const { backoffLimit = 6, maxFailedIndexes = Infinity, completions = 0, template } = job.spec ?? {};
  const failed = (reason: string, message: string): JobOutcome => ({ type: "Failed", reason, message });
  const fatal = tally.unrecorded
    .filter((pod) => hasFailed(job, pod))
    .map((pod) => failureAction(job, pod))
    .find(({ action }) => action === "FailJob");
  if (fatal !== undefined) return failed("PodFailurePolicy", fatal.message);
  const restarting = template?.spec?.restartPolicy === "OnFailure" ? pods.filter(isActive) : [];
  const restarts = restarting.flatMap(containerStatuses).reduce((sum, { restartCount }) => sum + restartCount, 0);
  if (tally.failed > backoffLimit || restarts >= Math.max(1, backoffLimit))
    return failed("BackoffLimitExceeded", "Job has reached the specified backoff limit");
  if ((deadlineLeftMs(job, nowMs) ?? Infinity) <= 0)
    return failed("DeadlineExceeded", "Job was active longer than specified deadline");
  const { size } = tally.failedIndexes;
  if (size > maxFailedIndexes)
    return failed("MaxFailedIndexesExceeded", "Job has exceeded the specified maximal number of failed indexes");
  return size > 0 && size + tally.succeeded >= completions
    ? failed("FailedIndexes", "Job has failed indexes")
    : undefined;
}

function success(job: Job, pods: readonly Pod[], { succeeded, completedIndexes }: JobTally): JobOutcome | undefined {
  const { completions = 1, successPolicy } = job.spec ?? {};
  const rule = (successPolicy?.rules ?? []).findIndex(({ succeededIndexes, succeededCount }) => {
    const required = IndexSet.parse(succeededIndexes ?? `0-${completions}`, completions);
    const overlap = required.size + completedIndexes.size - required.union(completedIndexes).size;
    return overlap > 0 && overlap >= (succeededCount ?? required.size);
  });
  if (rule >= 0) return { type: "Complete", reason: "SuccessPolicy", message: `Matched rules at index ${rule}` };
  if (succeeded < completions || pods.some(isActive)) return undefined;
  return { type: "Complete", reason: "CompletionsReached", message: "Reached expected number of succeeded pods" };
}
