// The Job controller, and the two loops that clean up after it.
import type { CronJob, Job, Pod } from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  controllerOf,
  finishedCondition,
  isBeingDeleted,
  isTracked,
  isUnrecordedRun,
  jobTrackingFinalizer,
  planJob,
  ttlLeftMs,
  uidOf,
  type JobBackoff,
} from "@triarch/reconcile";
import { controllerIndex, nowOf, queueController, type Controller, type ControllerContext } from "../controller.ts";
import { ignore } from "../toolkit/errors.ts";
import { ownerController } from "../toolkit/owner-controller.ts";
import { createPods, deletePods, inBatches } from "../toolkit/pod-control.ts";

const { jobs: jobRef, pods: podRef } = resourceRefs;
const withoutFinalizer = { "$deleteFromPrimitiveList/finalizers": [jobTrackingFinalizer] };
const unrecordedRunPollMs = 1_000;

/** Runs the pods of each Job to completion. */
export function jobController(context: ControllerContext): Controller {
  const backoffs = new Map<string, JobBackoff>();
  context.informers.get(jobRef).onChange(({ type, object }) => {
    if (type === "deleted") backoffs.delete(uidOf(object));
  });
  return ownerController<Job>(context, {
    name: "job",
    ref: jobRef,
    dependents: [podRef],
    selectorOf: (job) => job.spec?.selector,
    async reconcile(job, control) {
      if (isManagedExternally(job) || finishedCondition(job) !== undefined) return;
      const pods = await control.claim<Pod>(podRef, job.spec?.selector, { finalizers: [jobTrackingFinalizer] });
      const plan = planJob(job, pods, nowOf(context.clock), backoffs.get(uidOf(job)));
      await control.updateStatus(plan.status);
      backoffs.set(uidOf(job), plan.backoff);
      for (const { type, reason, message } of plan.events) control.event(type, reason, message);
      await inBatches(plan.untrack, (pod) =>
        control.patch(podRef, pod, { metadata: withoutFinalizer }).catch(ignore(404)),
      );
      await deletePods(control, plan.remove);
      await createPods(control, plan.create);
      return plan.againAfterMs;
    },
  });
}

/** Removes the tracking finalizer from pods that no Job will count: their Job is gone, finished, or released them. */
export function jobOrphanController(context: ControllerContext): Controller {
  const { client, informers } = context;
  const jobs = informers.get<Job>(jobRef);
  const pods = informers.get<Pod>(podRef);

  async function isClaimed(pod: Pod): Promise<boolean> {
    const owner = controllerOf(pod);
    if (owner === undefined) return false;
    if (owner.kind !== "Job" || owner.apiVersion !== "batch/v1") return true;
    const key = `${pod.metadata?.namespace}/${owner.name}`;
    const tracks = (job: Job = {}): boolean =>
      uidOf(job) === owner.uid && (isManagedExternally(job) || finishedCondition(job) === undefined);
    return tracks(jobs.lister.get(key)) || tracks(await client.get<Job>(jobRef, splitKey(key)).catch(ignore(404)));
  }

  const controller = queueController(context, "job-orphan-pods", {
    concurrency: 5,
    async reconcile(key) {
      const pod = pods.lister.get(key);
      if (pod === undefined || !isTracked(pod) || (await isClaimed(pod))) return;
      const metadata = { ...withoutFinalizer, resourceVersion: pod.metadata?.resourceVersion };
      await client.patch(podRef, splitKey(key), { metadata }, { type: "strategic" });
    },
  });
  const enqueue = (pod: Pod): void => {
    if (isTracked(pod)) controller.queue.add(objectKey(pod));
  };
  pods.onChange(({ object }) => enqueue(object));
  jobs.onChange(({ type, object }) => {
    if (type === "deleted" || finishedCondition(object) !== undefined)
      pods.lister.byIndex(controllerIndex, uidOf(object)).forEach(enqueue);
  });
  return controller;
}

/** Deletes Jobs `ttlSecondsAfterFinished` after they finish. */
export function jobTtlController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const jobs = informers.get<Job>(jobRef);
  const cronJobs = informers.get<CronJob>(resourceRefs.cronJobs).lister;
  const controller = queueController(context, "ttl-after-finished", {
    concurrency: 5,
    async reconcile(key): Promise<number | void> {
      const job = jobs.lister.get(key);
      if (job === undefined || isBeingDeleted(job)) return;
      const leftMs = ttlLeftMs(job, clock.nowMs());
      if (leftMs === undefined || leftMs > 0) return leftMs;
      const { namespace, resourceVersion = "" } = job.metadata ?? {};
      const cronJob = cronJobs.get(`${namespace}/${controllerOf(job)?.name}`);
      if (cronJob !== undefined && isUnrecordedRun(cronJob, job)) return unrecordedRunPollMs;
      // The version guards against a TTL that was extended in the meantime.
      await client.delete(jobRef, splitKey(key), {
        propagationPolicy: "Foreground",
        preconditions: { resourceVersion },
      });
    },
  });
  jobs.onChange(({ object }) => controller.queue.add(objectKey(object)));
  return controller;
}

function isManagedExternally({ spec }: Job): boolean {
  return spec?.managedBy !== undefined && spec.managedBy !== "kubernetes.io/job-controller";
}
