import { setImmediate as settled } from "node:timers/promises";
import t from "tap";
import { cohortBodyBytesMax, cohortRequestsMax, Cohorts } from "../src/transport/cohorts.ts";

function front() {
  const turnEnds: (() => void)[] = [];
  const cohorts = new Cohorts({ nextTurn: () => new Promise((resolve) => turnEnds.push(resolve)) });
  const begun: number[] = [];
  return {
    begun,
    arrive: async (request: number, bodyBytes = 0) => {
      void Promise.resolve(cohorts.join(bodyBytes)).then(() => begun.push(request));
      await settled();
    },
    endTurn: async () => {
      for (const end of turnEnds.splice(0)) end();
      await settled();
    },
  };
}

t.test("requests of a turn begin at its end, in order; a large one does not wait", async (t) => {
  const { begun, arrive, endTurn } = front();
  await arrive(1);
  await arrive(2, cohortBodyBytesMax + 1);
  await arrive(3, cohortBodyBytesMax);
  t.strictSame(begun, [2]);
  await endTurn();
  await arrive(4);
  t.strictSame(begun, [2, 1, 3]);
  await endTurn();
  t.strictSame(begun, [2, 1, 3, 4]);
});

t.test("a full cohort starts immediately, and later requests still start", async (t) => {
  const { begun, arrive, endTurn } = front();
  for (let i = 0; i <= 2 * cohortRequestsMax; i++) await arrive(i);
  t.equal(begun.length, 2 * cohortRequestsMax);
  await endTurn();
  t.equal(begun.length, 2 * cohortRequestsMax + 1);
});
