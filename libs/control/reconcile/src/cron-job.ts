// CronJob: starts a Job at the most recent due time. The Job's name encodes that time, so a second leader cannot create
// it again, and a run that the previous leader did not get to record is recovered from the Job itself.
import {
  parseTime,
  timeText,
  type CronJob,
  type CronJobStatus,
  type Job,
  type ObjectReference,
} from "@triarch/apimachinery";
import { finishedCondition } from "./job-outcome.ts";
import { isBeingDeleted, timeMs } from "./objects.ts";
import { byCreation, compact, nameOf, uidOf, type PlannedEvent } from "./workload.ts";

const scheduledAnnotation = "batch.kubernetes.io/cronjob-scheduled-timestamp";

/** Jobs to delete and events to record. */
export interface CronSteps {
  readonly remove: readonly Job[];
  readonly events: readonly PlannedEvent[];
}

/** Whether the CronJob started this Job but its status does not say so yet. Such a Job must not be deleted. */
export function isUnrecordedRun(cronJob: CronJob, job: Job): boolean {
  const scheduledMs = scheduledAtMs(job);
  return nameOf(job) === runName(cronJob, scheduledMs) && scheduledMs > timeMs(cronJob.status?.lastScheduleTime);
}

/** The status after `job` was started. */
export function withRun(status: CronJobStatus, job: Job): CronJobStatus {
  const { namespace, name, uid, resourceVersion } = job.metadata ?? {};
  const reference = compact<ObjectReference>({
    apiVersion: "batch/v1",
    kind: "Job",
    namespace,
    name,
    uid,
    resourceVersion,
  });
  const others = (status.active ?? []).filter((active) => active.uid !== uid);
  return { ...status, active: [...others, reference], lastScheduleTime: timeText(scheduledAtMs(job)) };
}

/** Brings the status in line with the CronJob's Jobs, and applies the history limits. */
export function planCronHistory(
  cronJob: CronJob,
  jobs: readonly Job[],
): CronSteps & { readonly status: CronJobStatus } {
  const { successfulJobsHistoryLimit = 3, failedJobsHistoryLimit = 1 } = cronJob.spec ?? {};
  const sorted = jobs.toSorted(byCreation);
  const status = sorted.filter((job) => isUnrecordedRun(cronJob, job)).reduce(withRun, cronJob.status ?? {});
  const {
    Complete = [],
    Failed = [],
    running = [],
  } = Object.groupBy(sorted, (job) => finishedCondition(job)?.type ?? "running");
  const events: PlannedEvent[] = [];
  const active: ObjectReference[] = [];
  for (const reference of status.active ?? []) {
    const job = jobs.find((candidate) => uidOf(candidate) === reference.uid);
    const finished = finishedCondition(job ?? {})?.type;
    if (job === undefined)
      events.push({ type: "Normal", reason: "MissingJob", message: `Active job went missing: ${reference.name}` });
    else if (finished === undefined) active.push(reference);
    else
      events.push({
        type: "Normal",
        reason: "SawCompletedJob",
        message: `Saw completed job: ${reference.name}, condition: ${finished}`,
      });
  }
  for (const job of running.filter((candidate) => !active.some(({ uid }) => uid === uidOf(candidate)))) {
    events.push({
      type: "Warning",
      reason: "UnexpectedJob",
      message: `Saw a job that the controller did not create or forgot: ${nameOf(job)}`,
    });
  }
  const successTimes = [status.lastSuccessfulTime, ...Complete.map((job) => job.status?.completionTime)];
  const lastSuccessfulTime = successTimes
    .filter((time) => time !== undefined)
    .sort()
    .at(-1);
  const expired = [
    ...Complete.toReversed().slice(successfulJobsHistoryLimit),
    ...Failed.toReversed().slice(failedJobsHistoryLimit),
  ];
  return {
    status: compact({ ...status, active: active.length > 0 ? active : undefined, lastSuccessfulTime }),
    remove: expired.filter((job) => !isBeingDeleted(job)),
    events,
  };
}

/** Applies the starting deadline and the concurrency policy to the run that was due at `dueMs`. */
export function planCronRun(
  cronJob: CronJob,
  jobs: readonly Job[],
  { dueMs, nowMs }: { dueMs: number; nowMs: number },
): CronSteps & { readonly create?: Job } {
  const { startingDeadlineSeconds = Infinity, concurrencyPolicy, jobTemplate } = cronJob.spec ?? {};
  const name = runName(cronJob, dueMs);
  if (jobs.some((job) => nameOf(job) === name)) return { remove: [], events: [] };
  if (nowMs > dueMs + Number(startingDeadlineSeconds) * 1_000) {
    const message = `Missed scheduled time to start a job: ${timeText(dueMs)}`;
    return { remove: [], events: [{ type: "Warning", reason: "MissSchedule", message }] };
  }
  const active = jobs.filter((job) => cronJob.status?.active?.some(({ uid }) => uid === uidOf(job)));
  if (concurrencyPolicy === "Forbid" && active.length > 0) {
    const message = "Not starting job because prior execution is running and concurrency policy is Forbid";
    return { remove: [], events: [{ type: "Normal", reason: "JobAlreadyActive", message }] };
  }
  const annotations = { ...jobTemplate?.metadata?.annotations, [scheduledAnnotation]: timeText(dueMs) };
  const metadata = {
    name,
    namespace: cronJob.metadata?.namespace ?? "",
    labels: { ...jobTemplate?.metadata?.labels },
    annotations,
  };
  return { remove: concurrencyPolicy === "Replace" ? active : [], events: [], create: { ...jobTemplate, metadata } };
}

function runName(cronJob: CronJob, dueMs: number): string {
  return `${nameOf(cronJob)}-${Math.floor(dueMs / 60_000)}`;
}

function scheduledAtMs(job: Job): number {
  return parseTime(job.metadata?.annotations?.[scheduledAnnotation] ?? "") ?? 0;
}
