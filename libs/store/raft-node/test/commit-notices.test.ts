// An append that only announces a commit may wait for the next append, unless a follower is waiting for it.
import t from "tap";
import { emptyBytes, systemTimers, type Timers } from "@triarch/base";
import { makeMessage, type Message } from "@triarch/raft";
import { FakeClock } from "@triarch/test-support";
import { commitNoticeDelayMs } from "../src/limits.ts";
import { CommitNotices } from "../src/node/commit-notices.ts";

const notice = (commit: number, to = 2n): Message => makeMessage("MsgApp", { to, commit, index: commit });
const append = (index: number, commit: number): Message =>
  makeMessage("MsgApp", { to: 2n, commit, entries: [{ type: "normal", index, term: 1, data: emptyBytes }] });

/** A leader that has just announced commit 1 to member 2. */
function leader() {
  const clock = new FakeClock();
  const waits = new Set<() => void>();
  const after: Timers["after"] = (_delayMs, run) => {
    waits.add(run);
    return { cancel: () => void waits.delete(run) };
  };
  const late: Message[] = [];
  const notices = new CommitNotices({ clock, timers: { ...systemTimers, after }, send: (held) => late.push(...held) });
  const isSent = (message: Message): boolean => notices.filter([message]).includes(message);
  const elapse = (): void => {
    clock.advance(commitNoticeDelayMs);
    for (const run of waits) run();
    waits.clear();
  };
  t.ok(isSent(notice(1)), "the first notice is sent immediately");
  return { notices, isSent, elapse, late, waits };
}

t.test("a notice that follows closely is replaced by the next append", async (t) => {
  const { isSent, elapse, late } = leader();
  t.notOk(isSent(notice(2)));
  t.ok(isSent(notice(2, 3n)), "each follower has its own pace");
  t.ok(isSent(append(3, 2)));
  elapse();
  t.same(late, []);
});

t.test("without another append, the newest notice is sent after the delay", async (t) => {
  const { isSent, elapse, late } = leader();
  t.notOk(isSent(notice(2)));
  t.notOk(isSent(notice(3)));
  elapse();
  t.same(late, [notice(3)]);
  t.ok(isSent(notice(4)), "and a notice after a quiet period is not held");
});

t.test("a follower that has forwarded a proposal learns of every commit up to it immediately", async (t) => {
  const { notices, isSent } = leader();
  notices.awaits(2n, 3);
  t.ok(isSent(notice(2)));
  t.ok(isSent(notice(3)));
  t.notOk(isSent(notice(4)));
});

t.test("a read index is sent with the commit that it needs", async (t) => {
  const { notices, isSent } = leader();
  t.notOk(isSent(notice(2)));
  const response = makeMessage("MsgReadIndexResp", { to: 2n, index: 2 });
  t.same(notices.filter([response]), [notice(2), response]);
});

t.test("a probe, which announces nothing new, is never held", async (t) => {
  t.ok(leader().isSent(notice(1)));
});

t.test("a leader that steps down or stops sends what it holds, and leaves no timer", async (t) => {
  const { notices, isSent, late, waits } = leader();
  t.notOk(isSent(notice(2)));
  notices.finish();
  t.same(late, [notice(2)]);
  t.equal(waits.size, 0);
});
