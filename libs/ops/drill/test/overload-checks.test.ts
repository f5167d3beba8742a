import t from "tap";
import { overloadChecks, type OverloadEvidence } from "../src/overload/checks.ts";

const state = { term: 2, leases: { "kube-scheduler": "a" }, readySince: { w1: "10:00", w2: "10:00" } };
const result = { sent: 5_000, served: 800, throttled: 4_200, failures: {} };
const steady: OverloadEvidence = {
  peakPerSecond: 100,
  durationMs: 10_000,
  result,
  before: state,
  after: state,
  memoryGrowthBytes: 2 ** 20,
};

function failuresOf(change: Partial<OverloadEvidence>): string[] {
  const failed = overloadChecks({ ...steady, ...change }).filter((check) => check.result === "failed");
  return failed.map(({ name, detail }) => `${name}: ${detail}`);
}

t.test("each promise fails by itself", async (t) => {
  t.strictSame(failuresOf({}), []);
  const cases: [Partial<OverloadEvidence>, string][] = [
    [{ after: { ...state, term: 3 } }, "there is no election: term 2, then 3"],
    [{ after: { ...state, leases: { "kube-scheduler": "b" } } }, "no Lease is lost: kube-scheduler"],
    [{ after: { ...state, readySince: { w1: "10:01" } } }, "no node becomes NotReady: w1, w2"],
    [{ memoryGrowthBytes: 2 ** 30 }, "no server grows by more than 512 MiB: 1024 MiB"],
    [{ memoryGrowthBytes: undefined }, "no server grows by more than 512 MiB: no server reported its memory"],
    [{ result: { ...result, served: 700 } }, "throughput is at least 80 % of the peak: 70 %"],
    [{ result: { ...result, sent: 3_000 } }, "the load is 5 times the peak: 3.0 times 100 requests/s were sent"],
    [
      { result: { ...result, failures: { "status 504": 7 } } },
      "the excess gets 429 with Retry-After: 4200 of 5000 were throttled; 7 with status 504",
    ],
  ];
  for (const [change, failure] of cases) t.strictSame(failuresOf(change), [failure]);
});
