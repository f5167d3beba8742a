import t from "tap";
import { AuditSchedule } from "../src/controller/audit-schedule.ts";
import { backupLimitsDefault } from "../src/controller/backup-store.ts";

/** @returns the second of each request in ten minutes */
function requestsOf({ pageCount = 1, hasOthers = false, isOtherRunning = false }): number[] {
  const schedule = new AuditSchedule(backupLimitsDefault, 0);
  schedule.listed("all", 0, pageCount);
  const seconds: number[] = [];
  for (let second = 1; second <= 600; second += 1) {
    const scope = schedule.due(second * 1000, { hasOthers, isOtherRunning });
    if (scope === undefined) continue;
    const requestCount = scope === "all" ? pageCount : 1;
    schedule.listed(scope, second * 1000, requestCount);
    seconds.push(...Array<number>(requestCount).fill(second));
  }
  return seconds;
}

t.test("a cluster at rest makes less than one request a minute, however many files it has", async (t) => {
  t.same(requestsOf({}), [70, 140, 210, 280, 350, 420, 490, 560]);
  t.equal(requestsOf({ pageCount: 4 }).length, 8);
});

t.test("it looks more often while another cluster may respond", async (t) => {
  t.same(requestsOf({ hasOthers: true }).slice(0, 12), [15, 30, 45, 60, 70, 85, 100, 115, 130, 140, 210, 280]);
  t.equal(requestsOf({ hasOthers: true, isOtherRunning: true }).length, 42);
});

t.test("only a listing of everything is good for writing and deleting", async (t) => {
  const schedule = new AuditSchedule(backupLimitsDefault, 0);
  schedule.listed("histories", 44_000, 1);
  t.same([schedule.isOutdated(44_999), schedule.isOutdated(45_000)], [false, true]);
});
