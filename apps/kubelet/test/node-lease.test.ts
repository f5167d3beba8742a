import t from "tap";
import type { KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { keepNodeLease } from "../src/node/node-lease.ts";

/** @returns when each attempt started */
async function attemptTimes(attempts: readonly { takesMs: number; fails?: true }[]): Promise<number[]> {
  let nowMs = 0;
  const started: number[] = [];
  const stop = new AbortController();
  const client = {
    get: async () => ({ metadata: { name: "n1" } }),
    update: async (_: unknown, lease: object) => {
      const { takesMs, fails } = attempts[started.push(nowMs) - 1]!;
      nowMs += takesMs;
      if (started.length === attempts.length) stop.abort();
      if (fails) throw new Error("no response");
      return lease;
    },
  } as unknown as KubeClient;
  const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
  const logger = createLogger({ component: "test", levels: "error" });
  const options = { client, clock, logger, nodeName: "n1", leasePeriodMs: 10_000, leaseDurationSeconds: 40 };
  await keepNodeLease(systemPlatform, options, stop.signal, async (ms) => void (nowMs += ms));
  return started;
}

t.test("a slow or failed renewal does not use up the grace period", async (t) => {
  const [quick, rejected] = [{ takesMs: 0 }, { takesMs: 0, fails: true }] as const;
  t.strictSame(await attemptTimes([{ takesMs: 6_000 }, quick, quick]), [0, 10_000, 20_000]);
  t.strictSame(await attemptTimes([{ takesMs: 10_000, fails: true }, quick]), [0, 10_000]);
  t.strictSame(await attemptTimes([rejected, rejected, quick, rejected, quick]), [0, 200, 600, 10_600, 10_800]);
  const outage = await attemptTimes(Array.from({ length: 10 }, () => rejected));
  t.equal(outage[9]! - outage[8]!, 10_000, "the back-off ends at the period");
});
