import t from "tap";
import { HangDetector, probeIntervalMs, type SilentInterval } from "../src/processes/hang-detector.ts";

const silent: SilentInterval = { elapsedMs: probeIntervalMs, cpuWaitMs: 0, waitsForDisk: false };

/** The seconds of probing until a hang is reported, or Infinity after an hour. */
function secondsUntilHang(detector: HangDetector, interval: Partial<SilentInterval> = {}): number {
  for (let elapsedMs = probeIntervalMs; elapsedMs < 3_600_000; elapsedMs += probeIntervalMs) {
    if (detector.stayedSilent({ ...silent, ...interval }) !== undefined) return elapsedMs / 1000;
  }
  return Infinity;
}

t.test("silence counts only while the component could have responded", async (t) => {
  t.equal(secondsUntilHang(new HangDetector()), 30, "stopped, deadlocked or spinning");
  t.equal(secondsUntilHang(new HangDetector(), { cpuWaitMs: 1_800 }), 300, "with a tenth of a CPU");
  t.equal(secondsUntilHang(new HangDetector(), { cpuWaitMs: 2_000 }), Infinity, "starved");
  t.equal(secondsUntilHang(new HangDetector(), { waitsForDisk: true }), Infinity, "blocked on a disk");
  t.equal(new HangDetector().stayedSilent({ ...silent, elapsedMs: 600_000 }), undefined, "the machine was paused");
});

t.test("slow responses are no hang", async (t) => {
  const detector = new HangDetector();
  const verdicts = new Set();
  for (let probe = 0; probe < 100; probe++) {
    for (let interval = 0; interval < 14; interval++) verdicts.add(detector.stayedSilent(silent));
    detector.responded();
  }
  t.strictSame([...verdicts], [undefined]);
});

t.test("the limit doubles with each hang, and returns after ten good minutes", async (t) => {
  const detector = new HangDetector();
  t.strictSame(
    Array.from({ length: 6 }, () => secondsUntilHang(detector)),
    [30, 60, 120, 240, 480, 480],
  );
  for (let probe = 0; probe < 300; probe++) detector.responded();
  t.equal(secondsUntilHang(detector), 30);
});
