import t from "tap";
import { recordWithoutRun, withRecord, type DrillObject } from "@triarch/cluster-api";
import { planDrill } from "../../src/controllers/drills/plan-drill.ts";

/** Each call is one check by the leader, at a UTC time in January 2026. */
function leader(spec: DrillObject["spec"] = { schedule: "0 3 * * *" }) {
  let drill: DrillObject = { metadata: { name: "leader-kill" }, spec };
  return (time: string, obstacle?: string) => {
    const plan = planDrill(drill, { nowMs: Date.parse(`2026-01-${time}:00Z`), obstacle });
    drill = { ...drill, status: plan.status };
    return { ...plan.status, started: plan.window };
  };
}

t.test("a drill starts once in each window", async (t) => {
  const at = leader();
  t.has(at("01T12:00"), { started: undefined, nextWindow: "2026-01-02T03:00:00.000Z", history: undefined });
  t.equal(at("02T02:59").started, undefined);
  t.equal(at("02T03:00").started, "2026-01-02T03:00:00.000Z");
  t.equal(at("02T03:01").started, undefined);
  t.has(at("02T05:00"), { started: undefined, history: undefined });
  t.equal(at("03T03:20").started, "2026-01-03T03:00:00.000Z");
});

t.test("it waits within the window, and a missed window is recorded once", async (t) => {
  const at = leader();
  at("01T12:00");
  t.has(at("02T03:00", "a server is not ready"), { started: undefined, message: "a server is not ready" });
  t.equal(at("02T03:30").started, "2026-01-02T03:00:00.000Z");
  at("03T03:50", "a server is not ready");
  t.match(at("03T03:56"), { started: undefined, history: [{ result: "skipped", message: /missed: a server is not/ }] });
  t.equal(at("03T03:57").history?.length, 1);
  t.match(at("09T12:00").history?.[0], { window: "2026-01-09T03:00:00.000Z", message: /no server led/ });
});

t.test("a clock that was ahead does not stop the schedule", async (t) => {
  const at = leader();
  at("30T03:00");
  t.has(at("01T12:00"), { nextWindow: "2026-01-02T03:00:00.000Z", history: undefined });
  t.equal(at("02T03:00").started, "2026-01-02T03:00:00.000Z");
});

t.test("time zones, and schedules that are invalid", async (t) => {
  t.equal(
    leader({ schedule: "0 3 * * *", timeZone: "Europe/Berlin" })("01T12:00").nextWindow,
    "2026-01-02T02:00:00.000Z",
  );
  for (const spec of [{ schedule: "daily" }, { schedule: "@every 1m" }, { schedule: "@daily", timeZone: "Mars" }])
    t.match(leader(spec)("01T00:00"), { started: undefined, message: /is invalid: .*; use five cron fields/ });
  t.match(leader({ schedule: "@daily", window: "1m" })("01T00:00").message, /from 10m to 24h/);
});

t.test("the history is bounded, newest first", async (t) => {
  let drill: DrillObject = { metadata: { name: "x" } };
  for (let i = 0; i < 60; i++) drill = withRecord(drill, recordWithoutRun(String(i), "failed", ""));
  t.strictSame([drill.status?.history?.length, drill.status?.history?.[0]?.startedAt], [50, "59"]);
});
