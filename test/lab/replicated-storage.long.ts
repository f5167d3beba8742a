// Executes docs/guides/replicated-storage.md on three servers. A client outside the machines records every synced write.
// `npm run bench -- replicated-storage` measures the times.
import t from "tap";
import { HostLab } from "./host-lab.ts";
import { Journal, needsJournal } from "./replicated-storage.ts";

const timeout = 3_600_000;

t.setTimeout(timeout);
t.test("one pod on SeaweedFS", { timeout, skip: await needsJournal() }, async (t) => {
  const journal = await Journal.start(await HostLab.of(t));
  for (const keepsCarrier of [true, false]) {
    const { lost, missing, heldCopy, forecast, summary } = await journal.loseMachine({ keepsCarrier });
    t.same(
      { missing, heldCopy, outcome: forecast?.outcome },
      { missing: [], heldCopy: true, outcome: "moves" },
      summary,
    );
    // The first machine returns with its old mount, and the second from a power cut.
    if (!keepsCarrier) await lost.machine.cutPower();
    await lost.machine.plug();
    if (!keepsCarrier) await lost.machine.powerOn();
    await journal.awaitWhole();
  }
});
