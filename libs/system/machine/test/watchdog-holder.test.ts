import t from "tap";
import { systemPlatform, type Platform } from "@triarch/platform";
import { disarmWatchdog } from "../src/watchdog-holder.ts";

/** A device that fails with `code` until `freeAtMs`. */
function device(code: string, freeAtMs: number) {
  const seen = { waitedMs: 0, written: [] as unknown[] };
  const writeFileSync = (_path: unknown, content: unknown): void => {
    if (seen.waitedMs < freeAtMs) throw Object.assign(new Error(code), { code });
    seen.written.push(content);
  };
  const sleep = async (ms: number): Promise<void> => void (seen.waitedMs += ms);
  const platform: Platform = {
    ...systemPlatform,
    files: { ...systemPlatform.files, writeFileSync },
    timers: { ...systemPlatform.timers, sleep },
  };
  return { seen, disarm: () => disarmWatchdog(platform, "/missing/watchdog") };
}

t.test("it is disarmed once the last thread of a killed holder has released it", async (t) => {
  const { seen, disarm } = device("EBUSY", 500);
  await disarm();
  t.same(seen, { waitedMs: 500, written: ["V"] });
});

t.test("it is left to a successor that keeps it open", async (t) => {
  const { seen, disarm } = device("EBUSY", Infinity);
  await disarm();
  t.same(seen, { waitedMs: 3_000, written: [] });
});

t.test("another error is thrown", async (t) => {
  await t.rejects(device("EACCES", Infinity).disarm(), { code: "EACCES" });
});
