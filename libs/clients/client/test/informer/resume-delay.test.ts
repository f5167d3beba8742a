import t from "tap";
import { seededRng } from "@triarch/base";
import { resumeDelayMs } from "../../src/informer/resume-delay.ts";

function range(backoffMs: number, silentMs: number | undefined): number[] {
  const rng = seededRng(1);
  const delays = Array.from({ length: 5_000 }, () => resumeDelayMs(backoffMs, silentMs, rng));
  return [Math.min(...delays), Math.max(...delays)].map((ms) => Math.round(ms / 5) * 5);
}

t.test("watches that were cut off wait for the election, and idle ones are spread out", async (t) => {
  t.strictSame(range(50, undefined), [25, 75], "a list, or a watch that reached its timeout");
  t.strictSame(range(50, 100), [120, 200], "a busy watch");
  t.strictSame(range(50, 3_000), [200, 800], "an idle watch");
  t.strictSame(range(2_000, 3_000), [1_000, 3_000], "a longer back-off is kept");
});
