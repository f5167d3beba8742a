import t from "tap";
import { measure } from "../../tools/bench/wide/measure.ts";
import { meanOf, missesOf, report } from "../../tools/bench/wide/summary.ts";

const figures = { wallMs: 10, cpuMs: 10, bytes: 100, firstMs: 10, afterSilenceMs: 10 };
const rows = [
  { name: "fast", scale: 1, ours: figures, peer: { ...figures, wallMs: 80 } },
  { name: "slow", scale: 10, ours: { ...figures, wallMs: 20, firstMs: 111, bytes: 121 }, peer: figures },
];

t.test("the report has the geometric mean, and begins with the slowest row", async (t) => {
  t.equal(meanOf(rows, "wallMs").toFixed(2), "2.00");
  t.match(report(rows).split("\n")[1], /^slow ×10 +20.0 +0.50 /);
  t.strictSame(
    Object.values(missesOf(rows)).map((missed) => missed.map(({ name }) => name)),
    [["slow"], [], ["slow"], ["slow"]],
  );
});

t.test("both sides get the same calls, and every first call comes before any loop", async (t) => {
  const calls: string[] = [];
  const sideOf = (name: string) => ({ name, scale: 1 as const, pids: [] });
  const operations = ["a", "b"].map((name) => ({
    name,
    prepare: (side: { name: string }, number: number) => async () => calls.push(`${side.name} ${name}${number}`),
  }));
  await measure(
    operations,
    { ours: sideOf("ours"), peer: sideOf("peer") },
    { rounds: 2, seconds: 0.001, silenceMs: 0 },
  );
  t.strictSame(calls.slice(0, 4), ["ours a0", "peer a0", "ours b0", "peer b0"]);
  const of = (side: string) => calls.filter((call) => call.startsWith(side)).map((call) => call.slice(5));
  t.strictSame(of("ours"), of("peer"));
});
