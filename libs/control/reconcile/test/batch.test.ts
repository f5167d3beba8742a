import t from "tap";
import { parseCronSchedule } from "@triarch/api";
import { timeText, type CronJob, type CronJobSpec, type Job, type JobSpec, type Pod } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { dueTimes, IndexSet, jobTrackingFinalizer, planCronHistory, planCronRun, planJob } from "@triarch/reconcile";

const start = Date.parse("2030-01-01T00:00:00Z");
const at = (seconds: number) => ({ ms: start + seconds * 1_000, text: timeText(start + seconds * 1_000) });
const job = (spec: Partial<JobSpec> = {}): Job => ({
  metadata: { name: "j" },
  spec: { template: {}, completions: 1, ...spec },
});
const pod = (phase: string, metadata: Pod["metadata"] = {}): Pod => ({
  metadata: { uid: "p", creationTimestamp: at(0).text, finalizers: [jobTrackingFinalizer], ...metadata },
  status: { phase, conditions: [{ type: "DisruptionTarget", status: "True" }] },
});

t.test("an index set agrees with a plain set", async (t) => {
  const rng = seededRng(1);
  const all = [...new Array<number>(30).keys()];
  for (let round = 0; round < 50; round++) {
    const indexes = Array.from({ length: rng.int(40) }, () => rng.int(30));
    const set = IndexSet.parse(IndexSet.parse("", 30).with(indexes).toString(), 30);
    t.same([set.size, [...set.missing(30)]], [new Set(indexes).size, all.filter((i) => !indexes.includes(i))]);
  }
  t.equal(IndexSet.parse("0-1,x,3-99", 6).toString(), "0,1,3-5");
});

t.test("a failure is counted once, and delays the next pod", async (t) => {
  const first = planJob(job(), [pod("Failed")], at(1));
  t.same([first.status.uncountedTerminatedPods, first.create, first.againAfterMs], [{ failed: ["p"] }, [], 9_000]);
  const stored = { ...job(), status: first.status };
  t.same(planJob(stored, [pod("Failed")], at(2)).status, first.status, "the finalizer is still there");
  const counted = planJob(stored, [], at(10), first.backoff);
  t.same([counted.status.failed, counted.create.length], [1, 1]);
});

t.test("failure and replacement policies", async (t) => {
  const policy = (action: string) => ({
    podFailurePolicy: { rules: [{ action, onPodConditions: [{ type: "DisruptionTarget", status: "True" }] }] },
  });
  const ignored = planJob(job({ ...policy("Ignore"), backoffLimit: 0 }), [pod("Failed")], at(60));
  t.same([ignored.status.conditions, ignored.create.length], [undefined, 1]);
  const indexed = job({
    ...policy("FailIndex"),
    completionMode: "Indexed",
    completions: 2,
    backoffLimitPerIndex: 5,
    maxFailedIndexes: 0,
  });
  const failed = pod("Failed", { annotations: { "batch.kubernetes.io/job-completion-index": "1" } });
  t.hasStrict(planJob(indexed, [failed], at(60)).status, {
    failedIndexes: "1",
    conditions: [{ reason: "MaxFailedIndexesExceeded" }],
  });
  const terminating = [pod("Running", { deletionTimestamp: at(0).text })];
  t.equal(planJob(job(), terminating, at(60)).create.length, 1);
  t.equal(planJob(job({ podReplacementPolicy: "Failed" }), terminating, at(60)).create.length, 0);
});

t.test("due times", async (t) => {
  const cases = [
    ["0 9 * * 1", "2030-01-01T00:00Z", "2029-12-31T09:00Z", "2030-01-07T09:00Z"],
    ["0 0 3 * 1", "2030-01-01T00:00Z", "2029-12-31T00:00Z", "2030-01-03T00:00Z"],
    ["0 0 29 2 *", "2030-01-01T00:00Z", "2028-02-29T00:00Z", "2032-02-29T00:00Z"],
    ["TZ=Asia/Kathmandu @daily", "2030-01-01T00:00Z", "2029-12-31T18:15Z", "2030-01-01T18:15Z"],
    ["TZ=Europe/Berlin 30 2 * * *", "2030-03-31T00:00Z", "2030-03-30T01:30Z", "2030-04-01T00:30Z"],
    ["TZ=Europe/Berlin 30 2 * * *", "2030-10-27T01:00Z", "2030-10-27T00:30Z", "2030-10-27T01:30Z"],
    ["@every 2h", "2030-01-01T01:00Z", "2030-01-01T00:00Z", "2030-01-01T02:00Z"],
  ] as const;
  for (const [schedule, now, latest, next] of cases) {
    t.same(
      dueTimes(parseCronSchedule(schedule), { afterMs: 0, nowMs: Date.parse(now) }),
      { latestMs: Date.parse(latest), nextMs: Date.parse(next) },
      schedule,
    );
  }
  t.equal(dueTimes(parseCronSchedule("* * * * *"), { afterMs: start, nowMs: start + 1 }).latestMs, undefined);
});

t.test("a CronJob recovers an unrecorded run, and applies its policies to the next", async (t) => {
  const cronJob = (spec: Partial<CronJobSpec> = {}): CronJob => ({
    metadata: { name: "c" },
    spec: { schedule: "* * * * *", jobTemplate: {}, ...spec },
  });
  const first = {
    metadata: { ...planCronRun(cronJob(), [], { dueMs: start, nowMs: start }).create?.metadata, uid: "1" },
  };
  const { status } = planCronHistory(cronJob(), [first]);
  t.hasStrict(status, { lastScheduleTime: at(0).text, active: [{ uid: "1" }] });
  const next = (spec: Partial<CronJobSpec>) => {
    const { create, remove } = planCronRun({ ...cronJob(spec), status }, [first], {
      dueMs: at(60).ms,
      nowMs: at(80).ms,
    });
    return [create !== undefined, remove.length];
  };
  t.same(next({}), [true, 0]);
  t.same(next({ concurrencyPolicy: "Forbid" }), [false, 0]);
  t.same(next({ concurrencyPolicy: "Replace" }), [true, 1]);
  t.same(next({ startingDeadlineSeconds: 10 }), [false, 0]);
});
