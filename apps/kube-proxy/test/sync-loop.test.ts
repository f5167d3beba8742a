import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { SyncLoop } from "../src/sync-loop.ts";

t.test("a loop without work sleeps until it is woken, and still stops", async (t) => {
  const stop = new AbortController();
  const state = { pending: 0, syncs: 0, synced: Promise.withResolvers<void>() };
  const sync = async (): Promise<void> => {
    state.syncs++;
    state.pending = 0;
    state.synced.resolve();
  };
  const loop = new SyncLoop("test", 1, sync, { fixedPeriod: true, hasWork: () => state.pending > 0 });
  const logger = createLogger({ component: "test", levels: "silent" }, { platform: systemPlatform });
  const running = loop.run({ signal: stop.signal, clock: systemPlatform.clock, logger });
  await delay(100);
  loop.wake();
  await delay(100);
  t.equal(state.syncs, 1);
  state.synced = Promise.withResolvers();
  state.pending = 1;
  loop.wake();
  await state.synced.promise;
  await delay(100);
  t.equal(state.syncs, 2);
  stop.abort();
  await running;
});
