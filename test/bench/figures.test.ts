import t from "tap";
import { ratioInterval } from "../../tools/bench/figures.ts";
import { parseCount } from "../../tools/bench/regression/perf-counter.ts";

t.test("ratios have Student's interval of their logarithms", async (t) => {
  const logsOf = (logs: number[]) =>
    ratioInterval(logs.map(Math.exp)).interval?.map((bound) => Math.log(bound).toFixed(2));
  t.same(ratioInterval([1]), { ratio: 1 });
  t.equal(ratioInterval([2, 0.5]).ratio, 1);
  t.same(logsOf([1, 2, 3, 4, 5]), ["1.04", "4.96"]);
  t.same(logsOf(Array.from({ length: 26 }, (_, i) => (-1) ** i)), ["-0.41", "0.41"]);
});

t.test("perf's counts are read, and their absence is no zero", async (t) => {
  t.equal(parseCount("1200,,instructions,5000,50.00,,\n"), 1_200);
  t.equal(parseCount("800,,cpu_atom/instructions/,1,25.00,,\n1200,,cpu_core/instructions/,3,75.00,,\n"), 1_100);
  t.equal(parseCount("<not supported>,,instructions,0,100.00,,\n"), undefined);
  t.equal(parseCount("Error:\nAccess to performance monitoring is limited.\n"), undefined);
});
