import { CronError, parseCronSchedule } from "@triarch/api";
import type { CronJob, Job } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import {
  dueTimes,
  isBeingDeleted,
  nameOf,
  planCronHistory,
  planCronRun,
  timeMs,
  uidOf,
  withRun,
  type CronSteps,
  type DueTimes,
} from "@triarch/reconcile";
import type { Controller, ControllerContext } from "../controller.ts";
import type { OwnerControl } from "../toolkit/owner-control.ts";
import { ownerController } from "../toolkit/owner-controller.ts";

/** Timers do not follow steps of the wall clock, so a long wait is checked again at this interval. */
const recheckMs = 600_000;

/** Starts the Jobs of each CronJob on schedule. */
export function cronJobController(context: ControllerContext): Controller {
  const { clock } = context;
  return ownerController<CronJob>(context, {
    name: "cronjob",
    ref: resourceRefs.cronJobs,
    dependents: [resourceRefs.jobs],
    async reconcile(cached, control) {
      const jobs = control.owned<Job>(resourceRefs.jobs);
      const history = planCronHistory(cached, jobs);
      await control.updateStatus(history.status);
      await apply(control, history);
      const cronJob = { ...cached, status: history.status };
      if (isBeingDeleted(cronJob) || cronJob.spec?.suspend === true) return;
      const nowMs = clock.nowMs();
      const { latestMs, nextMs = Infinity } = evaluateSchedule(control, cronJob, nowMs) ?? {};
      if (latestMs !== undefined) await start(control, cronJob, planCronRun(cronJob, jobs, { dueMs: latestMs, nowMs }));
      return Math.min(recheckMs, nextMs - clock.nowMs());
    },
  });
}

function evaluateSchedule(
  control: OwnerControl,
  { metadata, spec, status }: CronJob,
  nowMs: number,
): DueTimes | undefined {
  const { schedule = "", timeZone = "UTC" } = spec ?? {};
  const afterMs = timeMs(status?.lastScheduleTime ?? metadata?.creationTimestamp);
  try {
    return dueTimes({ timeZone, ...parseCronSchedule(schedule) }, { afterMs, nowMs });
  } catch (error) {
    if (error instanceof CronError)
      control.event("Warning", "UnparseableSchedule", `unparseable schedule: "${schedule}" : ${error.message}`);
    else control.event("Warning", "UnknownTimeZone", `invalid timeZone: "${timeZone}": ${messageOf(error)}`);
    return undefined;
  }
}

async function start(control: OwnerControl, { status }: CronJob, run: ReturnType<typeof planCronRun>): Promise<void> {
  await apply(control, run);
  if (run.create === undefined) return;
  const job = await control.create(resourceRefs.jobs, run.create).catch((error: unknown) => {
    control.event("Warning", "FailedCreate", `Error creating job: ${messageOf(error)}`);
    throw error;
  });
  control.event("Normal", "SuccessfulCreate", `Created job ${nameOf(job)}`);
  const active = (status?.active ?? []).filter(({ uid }) => !run.remove.some((replaced) => uidOf(replaced) === uid));
  await control.updateStatus(withRun({ ...status, active }, job));
}

async function apply(control: OwnerControl, { events, remove }: CronSteps): Promise<void> {
  for (const { type, reason, message } of events) control.event(type, reason, message);
  for (const job of remove) {
    await control.delete(resourceRefs.jobs, job);
    control.event("Normal", "SuccessfulDelete", `Deleted job ${nameOf(job)}`);
  }
}
