import t from "tap";
import { WriteLog } from "../src/workload/write-log.ts";

t.test("the model requires what was acknowledged, and allows what was sent", async (t) => {
  const log = new WriteLog();
  const difference = (...names: string[]) => log.differenceFrom(new Set(names));
  for (const name of ["early", "late", "unanswered"]) log.sent(name);
  log.acknowledged("early", 1);
  log.acknowledged("late", 9);
  t.equal(difference("early", "late"), undefined);
  t.equal(difference("early", "late", "unanswered"), undefined);
  t.equal(difference("early"), "lacks 1 acknowledged writes: late");
  t.equal(difference("early", "late", "unsent"), "has 1 objects too many: unsent");

  log.doubtAfter(5);
  t.equal(difference("early"), undefined, "a recovery may lose the latest writes");
  t.match(difference("late"), "lacks");

  log.resetTo({ names: new Set(["early"]) });
  t.match(difference("early", "late"), "too many", "a write that was found missing stays missing");
  log.doubtAfter(0);
  t.match(difference(), "lacks", "and one that was found is never doubted");
});
