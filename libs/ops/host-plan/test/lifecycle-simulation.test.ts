import t from "tap";
import type { LeaderPlant } from "./simulation/lifecycle/leader.ts";
import { simulateLifecycle } from "./simulation/lifecycle/simulate.ts";

const seeds = Array.from({ length: 30 }, (_, i) => i + 1);

function firstViolation(plant: LeaderPlant): string | undefined {
  for (const seed of seeds) {
    const { failure } = simulateLifecycle(seed, plant);
    if (failure !== undefined) return failure.violation;
  }
  return undefined;
}

t.setTimeout(110_000);

t.test("upgrades, maintenance and healing keep their invariants, and the cluster converges", async (t) => {
  const runs = seeds.map((seed) => simulateLifecycle(seed));
  const violations = runs.flatMap(({ failure }) => failure?.violation ?? []);
  t.same(violations, [], "replay with: npm run simulate:hosts -- 1 SEED lifecycle");
  const reached = new Set(runs.flatMap(({ events }) => [...events.keys()]));
  for (const event of ["maintenance", "upgrade Complete", "upgrade Failed", "replace", "exchange", "promote"])
    t.ok(reached.has(event), `the runs reach: ${event}`);
});

t.test("it finds planted faults", async (t) => {
  t.match(firstViolation({ mayTakeTurn: true }), /two operations have a turn/);
  t.match(firstViolation({ excused: [] }), /lost its vote during its maintenance/);
  t.match(firstViolation({ clockRate: 4 }), /was replaced before its time/);
  t.match(firstViolation({ isReady: true }), /while a voter is down|quorum at risk|fewer failures are tolerated/);
});
