import t from "tap";
import { type Logger, silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { RejectionLog, rejectionRepeatMs, rejectionsMax } from "../src/transport/rejection-log.ts";

function rejectionLog(): { log: RejectionLog; lines: object[]; pass: (ms: number) => void } {
  const lines: object[] = [];
  const logger: Logger = { ...silentLogger, warn: (fields, text) => lines.push({ ...fields, text }) };
  const clock = new FakeClock();
  return { log: new RejectionLog(clock, logger), lines, pass: (ms) => clock.advance(ms) };
}

t.test("an identical rejection is logged once a minute, with its repeat count", (t) => {
  const { log, lines, pass } = rejectionLog();
  for (let n = 0; n < 100; n++) {
    log.warn("peer rejected", { address: "10.0.0.9", reason: "another cluster" });
    pass(500);
  }
  t.same(lines, [{ address: "10.0.0.9", reason: "another cluster", text: "peer rejected" }]);
  pass(rejectionRepeatMs);
  log.warn("peer rejected", { address: "10.0.0.9", reason: "another cluster" });
  t.match(lines[1], { repeats: 99 });
  log.warn("peer rejected", { address: "10.0.0.10", reason: "another cluster" });
  t.equal(lines.length, 3, "another one is told at once");
  t.end();
});

t.test("memory is bounded", (t) => {
  const { log, lines } = rejectionLog();
  const warn = (n: number): void => log.warn("peer rejected", { address: String(n) });
  for (let n = 0; n <= rejectionsMax; n++) warn(n);
  t.equal(lines.length, rejectionsMax + 1);
  warn(rejectionsMax);
  t.equal(lines.length, rejectionsMax + 1, "the newest are remembered");
  warn(0);
  t.equal(lines.length, rejectionsMax + 2, "the oldest was forgotten");
  t.end();
});
