import t from "tap";
import { systemTimers } from "@triarch/base";
import { Standby } from "../../src/component/standby.ts";

function standbyWithLog() {
  const log: string[] = [];
  const pending = new Set<() => void>();
  const after = (_ms: number, run: () => void) => {
    pending.add(run);
    return { cancel: () => void pending.delete(run) };
  };
  const cache = { keep: () => void log.push("keep"), drop: () => void log.push("drop") };
  const standby = new Standby({ ...systemTimers, after }, [cache], () => log.push("code"));
  const passTime = () => pending.forEach((run) => pending.delete(run) && run());
  return { standby, passTime, events: () => log.splice(0) };
}

t.test("a successor prepares after a while, or at once when the holder's server is lost", async (t) => {
  const { standby, passTime, events } = standbyWithLog();
  standby.onSuccessor(true);
  t.strictSame(events(), []);
  passTime();
  t.strictSame(events(), ["code", "keep"]);
  standby.onHolderLost();
  t.strictSame(events(), ["code", "keep"]);
  standby.onSuccessor(false);
  t.strictSame(events(), ["drop"]);
});

t.test("another standby loads only code, and a leader nothing", async (t) => {
  const { standby, passTime, events } = standbyWithLog();
  standby.onHolderLost();
  t.strictSame(events(), ["code"]);
  standby.onSuccessor(true);
  standby.onLeading();
  standby.onHolderLost();
  passTime();
  t.strictSame(events(), []);
});
