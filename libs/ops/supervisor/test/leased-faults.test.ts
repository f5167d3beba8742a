import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { silentLogger } from "@triarch/telemetry";
import { LeasedFaults } from "../src/faults/leased-faults.ts";

t.test("a remote fault is validated, and healed when its lease expires", async (t) => {
  const timers = new FakeClock();
  let active = 0;
  const faults = new LeasedFaults({
    describe: async () => ({}),
    inject: async () => ({ atMs: ++active, heal: async () => void active-- }),
    logger: silentLogger,
    timers,
  });
  const inject = (fault: unknown) =>
    faults.handle({ action: "inject", process: "apiserver", fault }) as Promise<{ id: string }>;
  for (const bad of [null, { kind: "melt" }, { kind: "drop-packets", remotePorts: ["1 -j ACCEPT"], probability: 1 }]) {
    await t.rejects(inject(bad), /malformed fault/);
  }
  const { id } = await inject({ kind: "hang" });
  await faults.handle({ action: "renew", id });
  t.strictSame([active, timers.pendingTimers], [1, 1]);
  timers.runNext();
  t.equal(active, 0);
  await t.rejects(faults.handle({ action: "heal", id }), /not renewed in time/);
  await inject({ kind: "hang" });
  await faults.close();
  t.strictSame([active, timers.pendingTimers], [0, 0]);
});
