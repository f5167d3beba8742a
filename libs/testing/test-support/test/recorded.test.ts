import t from "tap";
import { recordedLines } from "../src/index.ts";

t.test("RECORDED_DIR replaces the recordings that it holds, and must exist", async (t) => {
  process.env["RECORDED_DIR"] = t.testdir({ "scheduler.jsonl": "1\r\n2\r\n" });
  t.strictSame(recordedLines("scheduler.jsonl"), ["1", "2"]);
  t.equal(recordedLines("controllers.jsonl").length, 116);
  process.env["RECORDED_DIR"] += "/missing";
  t.throws(() => recordedLines("scheduler.jsonl"), /does not exist/);
});
