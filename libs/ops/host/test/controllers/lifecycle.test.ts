// The invariants of upgrades, maintenance and healing, on the real tasks. A fault is planted by misleading one task.
import t from "tap";
import type { LeaderPass, LeaderTask } from "../../src/controllers/leader-task.ts";
import { HealingTask } from "../../src/controllers/lifecycle/healing-task.ts";
import { MaintenanceTask } from "../../src/controllers/lifecycle/maintenance-task.ts";
import { UpgradeTask } from "../../src/controllers/lifecycle/upgrade-task.ts";
import type { Leader } from "./support/leader.ts";
import { LifecycleRun } from "./support/lifecycle-run.ts";

const [seedCount, plantedSeedsMax] = [20, 60];

t.setTimeout(170_000);

type Distortion = (pass: LeaderPass, leader: Leader) => Partial<LeaderPass>;

const alsoReporting =
  (who: "voters" | "standbys"): Distortion =>
  ({ reports }, leader) => {
    const silent = leader.silent.filter((name) => leader[who].includes(name));
    return { reports: [...reports, ...silent.map((name) => leader.report(name))] };
  };

const withProgress =
  (operation: string, change: (progress: object) => object | undefined): Distortion =>
  ({ cluster }) => {
    const seen = structuredClone(cluster);
    const progress = seen.status?.operations?.progress as Record<string, object | undefined> | undefined;
    if (progress?.[operation] !== undefined) progress[operation] = change(progress[operation]);
    return { cluster: seen };
  };

const plants: readonly [finding: RegExp, task: { prototype: LeaderTask }, Distortion][] = [
  [/^U1/, UpgradeTask, alsoReporting("voters")],
  [/^U2/, UpgradeTask, ({ leader }) => ({ leader: { ...leader, name: "s3" } })],
  [/^U3/, UpgradeTask, withProgress("upgrade", (progress) => ({ ...progress, phase: "Progressing" }))],
  [/^U4/, UpgradeTask, withProgress("upgrade", (progress) => ({ ...progress, lastAgent: undefined }))],
  [/^M1/, MaintenanceTask, alsoReporting("voters")],
  [/^M2/, UpgradeTask, () => ({ mayTakeTurn: true })],
  [/^H1/, HealingTask, alsoReporting("standbys")],
  [/^H2.*excused/, HealingTask, withProgress("maintenance", () => undefined)],
  [
    /^H2.*before its time/,
    HealingTask,
    ({ clock }) => ({ clock: { nowMs: () => clock.nowMs(), monotonicMs: () => 2 * clock.monotonicMs() } }),
  ],
  [/^H3/, HealingTask, ({ reports }) => ({ reports: reports.map((report) => ({ ...report, acceptsDemotion: true })) })],
];

const violationOf = (run: LifecycleRun) =>
  run.run().then(
    () => undefined,
    (error: Error) => error.message,
  );

t.test("the invariants hold, and the upgrade completes once the accidents stop", async (t) => {
  const runs = Array.from({ length: seedCount }, (_, index) => new LifecycleRun(index + 1));
  const violations = [];
  for (const [index, run] of runs.entries()) {
    const violation = await violationOf(run);
    if (violation !== undefined) violations.push(`seed ${index + 1}: ${violation}`);
  }
  t.same(violations, []);
  const reached = new Set(runs.flatMap((run) => [...run.reached]));
  for (const event of ["upgrade Failed", "upgrade Complete", "maintenance of a voter", "replacement", "exchange"])
    t.ok(reached.has(event), `the runs reach: ${event}`);
});

for (const [finding, { prototype }, distort] of plants) {
  t.test(`a planted fault breaks ${finding.source}`, async (t) => {
    const sync = Reflect.get(prototype, "sync");
    t.teardown(() => void (prototype.sync = sync));
    let violation: string | undefined;
    for (let seed = 1; seed <= plantedSeedsMax && violation === undefined; seed++) {
      const run = new LifecycleRun(seed);
      prototype.sync = function (pass) {
        return sync.call(this, { ...pass, ...distort(pass, run.leader) });
      };
      violation = await violationOf(run);
    }
    t.match(violation, finding);
  });
}
