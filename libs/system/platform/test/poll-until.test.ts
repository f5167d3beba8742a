import t from "tap";
import { pollUntil, systemPlatform } from "../src/index.ts";

let nowMs = 0;
const platform = {
  clock: { ...systemPlatform.clock, monotonicMs: () => nowMs },
  timers: { ...systemPlatform.timers, sleep: async (delayMs: number) => void (nowMs += delayMs) },
};
const options = { timeoutMs: 25, intervalMs: 10 };

t.test("polling ends with a value, the timeout, an error or the signal", async (t) => {
  t.equal(await pollUntil(platform, options, () => (nowMs < 30 ? undefined : false)), false, "probes at the timeout");
  t.equal(await pollUntil(platform, options, () => undefined), undefined);
  t.equal(nowMs, 60);
  await t.rejects(
    pollUntil(platform, options, () => Promise.reject(new Error("failed"))),
    /failed/,
  );
  const stop = new AbortController();
  const asleep = { timeoutMs: 600_000, intervalMs: 600_000, signal: stop.signal };
  await t.rejects(
    pollUntil(systemPlatform, asleep, () => void stop.abort(new Error("stopped"))),
    /stopped/,
  );
});
