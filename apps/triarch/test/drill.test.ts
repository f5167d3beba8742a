// Each check of a drill fails on evidence with the matching fault planted in it, and on no other.
import { join } from "node:path";
import t from "tap";
import type { KeyOperation } from "@triarch/linearizability";
import {
  evaluate,
  readThresholds,
  renderDrillPage,
  renderJUnit,
  scenarios,
  type Evidence,
  type Sample,
} from "@triarch/drill";

const sample = (id: number, startMs: number, outcome: Sample["outcome"] = "ok") => ({
  id,
  startMs,
  endMs: startMs + 10,
  outcome,
});
const [first, second, copy] = [
  { id: 0, revision: 5 },
  { id: 1, revision: 6 },
  { id: 1, revision: 7 },
] as const;
const put: KeyOperation = {
  key: "k",
  client: 0,
  input: { kind: "put", value: "a" },
  output: { kind: "written", revision: 2 },
  calledAt: 0,
  returnedAt: 1,
};
const staleRead: KeyOperation = {
  ...put,
  input: { kind: "get" },
  output: { kind: "got", found: undefined },
  calledAt: 2,
  returnedAt: 3,
};
const healthy: Evidence = {
  cluster: { id: "abcdef", members: ["m1"] },
  startedAtMs: 0,
  endedAtMs: 900,
  errors: [],
  faults: [{ target: "m1", kind: "kill", atMs: 100, healedAtMs: 200 }],
  writes: [sample(0, 0), sample(1, 300)],
  reads: [sample(0, 0)],
  service: [sample(0, 0)],
  stored: [first, second],
  watched: [first, second],
  history: [put],
  restarted: [],
  disturbedPods: [],
};
const reportOf = (planted: Partial<Evidence>, drill = "rolling-restart") =>
  evaluate(
    scenarios.find(({ name }) => name === drill)!,
    { ...healthy, ...planted },
    { longestGapMs: 300 },
  );

t.test("a request that times out after the load has ended is not a write gap", async (t) => {
  const straggler = { ...sample(1, 100, "unknown"), endMs: 10_000 };
  t.hasStrict(reportOf({ writes: [sample(0, 0), sample(2, 200), straggler] }), { longestGapMs: 200, unknownWrites: 1 });
  t.equal(reportOf({ writes: [sample(0, 0), straggler] }).longestGapMs, 9_990, "unless no later request succeeded");
});

t.test("each planted fault fails its own check", async (t) => {
  t.hasStrict(reportOf({}), { passed: true, longestGapMs: 300, writeP99Ms: 10, acknowledgedAtMs: [-90, 210] });
  t.ok(reportOf({}, "quorum-loss").passed);
  const cases: [string, Partial<Evidence>, string?][] = [
    ["every step completed", { errors: ["timed out"] }],
    ["no acknowledged write is lost", { stored: [first] }],
    ["no write is duplicated", { stored: [first, second, copy], watched: [first, second, copy] }],
    ["the watch has no gap", { watched: [second] }],
    ["the watch has no gap", { watched: [second, first] }],
    ["the watch has no gap", { watched: [first, first, second] }],
    ["the history is linearizable", { history: [put, staleRead] }],
    ["workers carried on", { disturbedPods: ["web"] }],
    ["no healthy component restarted", { restarted: ["scheduler-1"] }],
    ["no API request failed", { reads: [sample(0, 0, "rejected")] }],
    ["no Service request failed", { service: [sample(0, 0, "unknown")] }],
    ["no write is acknowledged without a quorum", { writes: [sample(0, 150)] }, "quorum-loss"],
    ["longestGapMs is at most 300", { writes: [sample(0, 0), sample(1, 301, "unknown")] }, "leader-kill"],
  ];
  for (const [name, planted, drill] of cases) {
    const { checks, passed } = reportOf(planted, drill);
    t.strictSame(
      [passed, ...checks.filter(({ result }) => result === "failed").map((check) => check.name)],
      [false, name],
    );
  }
});

t.test("a skipped drill has not passed", async (t) => {
  const report = reportOf({ skipped: "needs root" });
  t.hasStrict(report, { passed: false, result: "skipped" });
  t.match(renderJUnit([report]), '<skipped message="needs root"/>');
});

t.test("names and errors stay text in reports", async (t) => {
  const report = reportOf({ errors: ['"><script>'], cluster: { id: "<script>", members: ["<script>"] } });
  for (const output of [renderDrillPage([report]), renderJUnit([report])]) {
    t.notMatch(output, "<script>");
    t.match(output, "&#34;&#62;&#60;script&#62;");
  }
});

t.test("a thresholds file is validated", async (t) => {
  const folder = t.testdir({
    saved: Buffer.from("\ufeffdefault:\r\n  longestGapMs: 200\r\n", "utf16le"),
    drill: "leader-kil: {}",
    figure: "default: { gap: 1 }",
    value: "default: { longestGapMs: 1s }",
  });
  const read = (name: string) => readThresholds(join(folder, name), ["leader-kill"]);
  t.strictSame(await read("saved"), { default: { longestGapMs: 200 } });
  await t.rejects(read("drill"), /\["leader-kil"\]: unknown field; use default, leader-kill/);
  await t.rejects(read("figure"), /default.gap: unknown field/);
  await t.rejects(read("value"), /default.longestGapMs: must be a number/);
});
