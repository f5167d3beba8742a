// When volumes are captured and saved, and what that does to their pods. test/recovery/volume-restore.test.ts has real ones.
import t from "tap";
import { FakeClock } from "@triarch/test-support";
import {
  afterCapture,
  afterFailedCapture,
  afterRestore,
  afterSave,
  captureDueAtMs,
  initialBackupState,
  saveDueAtMs,
} from "../src/copies/backup-plan.ts";
import { Slots } from "../src/copies/slots.ts";
import { claimsSharingPods } from "../src/copies/stillness.ts";
import { PodPauses } from "../src/model/pod-pauses.ts";

const minute = 60_000;
const schedule = { nowMs: 100 * minute, intervalMs: 60 * minute, createdAtMs: 99 * minute, knownAtMs: undefined };
const { nowMs } = schedule;

t.test(
  "a volume is captured soon after its creation, then at its interval, and never if it has opted out",
  async (t) => {
    const captured = afterCapture(initialBackupState, "point", nowMs);
    const dueOf = (state = initialBackupState, change = {}) =>
      captureDueAtMs(state, { ...schedule, ...change }) / minute;
    t.same([dueOf(), dueOf(captured), dueOf(undefined, { knownAtMs: 70 * minute })], [104, 160, 130]);
    t.equal(dueOf(afterRestore(captured, nowMs)), 101, "and soon after a restore");
    t.equal(dueOf(captured, { nowMs: 10 * minute }), 10, "a clock that was set back stops nothing");
    t.same(
      [dueOf(captured, { intervalMs: Infinity }), saveDueAtMs(captured, { ...schedule, intervalMs: Infinity })],
      [Infinity, Infinity],
    );
  },
);

t.test("a volume that twice gets no point is saved as it is", async (t) => {
  const once = afterFailedCapture(initialBackupState, nowMs);
  t.same([once.unsaved, captureDueAtMs(once, schedule)], [undefined, 101 * minute]);
  const twice = afterFailedCapture(once, nowMs);
  t.same([twice.unsaved, captureDueAtMs(twice, schedule), saveDueAtMs(twice, schedule)], ["files", 160 * minute, 0]);
});

t.test("a save is repeated until the newest point is saved", async (t) => {
  const begun = afterCapture(initialBackupState, "point", nowMs);
  const delays = [];
  for (let state = begun; delays.length < 7;) {
    state = afterSave(state, begun, "failed", nowMs);
    delays.push((saveDueAtMs(state, schedule) - nowMs) / minute);
  }
  t.same(delays, [0.5, 1, 2, 4, 8, 15, 15]);
  const afterOutage = afterSave({ ...begun, saveFailures: 6 }, begun, "unreachable", nowMs);
  t.equal(saveDueAtMs(afterOutage, schedule), 100.5 * minute, "it follows the end of an outage closely");
  t.equal(saveDueAtMs(afterSave(begun, begun, "off", nowMs), schedule), 105 * minute);
  t.equal(saveDueAtMs(afterSave(begun, begun, "saved", nowMs), schedule), Infinity);
  const overtaken = afterSave(afterCapture(begun, "point", nowMs + 1), begun, "saved", nowMs);
  t.equal(saveDueAtMs(overtaken, schedule), 0, "a point that was taken during the save is still due");
});

t.test("one namespace's jobs leave a slot to the others, and a cancelled one never runs", async (t) => {
  const slots = new Slots(2);
  const [started, gate, cancel] = [[] as string[], Promise.withResolvers<void>(), new AbortController()];
  const run = (name: string, signal = new AbortController().signal) =>
    slots.run(name.slice(0, 1), signal, () => (started.push(name), gate.promise));
  const jobs = [run("a1"), run("a2"), run("b1"), run("c1", cancel.signal), run("d1")];
  cancel.abort(new Error("cancelled"));
  await t.rejects(jobs[3]!, /cancelled/);
  t.same(started, ["a1", "b1"]);
  gate.resolve();
  await Promise.allSettled(jobs);
  t.same(started, ["a1", "b1", "a2", "d1"]);
});

t.test("claims that are linked through pods form one point", async (t) => {
  const pods: Record<string, string[]> = { p: ["a", "b"], q: ["b", "c"], r: ["d"] };
  const podVolumes = {
    claimsOf: (uid: string) => pods[uid] ?? [],
    holdersOf: (claim: string) => Object.keys(pods).filter((uid) => pods[uid]?.includes(claim)),
  };
  t.same([...claimsSharingPods({ podVolumes }, "a")], ["a", "b", "c"]);
});

t.test("a pause counts for every probe that began before its end", async (t) => {
  const clock = new FakeClock();
  const pauses = new PodPauses(clock);
  const pause = pauses.begin(["p"]);
  t.same([pauses.hasPausedSince("p", 1e12), pauses.hasPausedSince("q", 0)], [true, false]);
  pause[Symbol.dispose]();
  t.same(
    [0, 1].map((laterMs) => pauses.hasPausedSince("p", clock.monotonicMs() + laterMs)),
    [true, false],
  );
});
