import t from "tap";
import { Congestion } from "../src/congestion.ts";

function graceAfter(...runs: (readonly [checks: number, latencyMs: number])[]): number {
  const congestion = new Congestion();
  for (const [checks, latencyMs] of runs) for (let i = 0; i < checks; i++) congestion.observe(latencyMs);
  return congestion.graceMs;
}

t.test("only sustained slowness delays failover", async (t) => {
  t.equal(graceAfter([100, 0]), 0);
  t.equal(graceAfter([100, 0], [1, 30_000]), 0, "a server was frozen");
  t.ok(graceAfter([30, 150]) > 2_000, "every check is slow");
  t.equal(graceAfter([1_000, 30_000]), 5_000, "the delay is bounded");
  t.equal(graceAfter([1_000, 30_000], [90, 0]), 0, "and ends with the load");
});
