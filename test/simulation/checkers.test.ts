/** Each checker must report a violation of its property, and report nothing before the violation. */
import t from "tap";
import { utf8 } from "@triarch/base";
import { emptyConfState } from "@triarch/raft";
import type { ConfState, Entry, MemberId, Message, MessageType } from "@triarch/raft";
import type { RaftNode } from "@triarch/raft-node";
import type { WalReplay } from "@triarch/wal";
import { AcknowledgedWrites } from "./checkers/acknowledged-writes.ts";
import { AgreedLog } from "./checkers/agreed-log.ts";
import { AppliedOnce } from "./checkers/applied-once.ts";
import { CommitQuorum } from "./checkers/commit-quorum.ts";
import { DurablePromises } from "./checkers/durable-promises.ts";
import { ElectionQuorum } from "./checkers/election-quorum.ts";
import { LeaderCompleteness } from "./checkers/leader-completeness.ts";
import { LinearizableReads } from "./checkers/linearizable-reads.ts";
import { LogMatching } from "./checkers/log-matching.ts";
import { MembershipSafety } from "./checkers/membership-safety.ts";
import { OneLeaderPerTerm } from "./checkers/one-leader-per-term.ts";
import { StateMachineSafety } from "./checkers/state-machine-safety.ts";
import { encodeWrite, KvState } from "./cluster/kv-state.ts";
import type { Sender } from "./cluster/observer.ts";
import { SimProcess } from "./world/process.ts";
import { World } from "./world/world.ts";

const world = new World(1);
const voters: ConfState = { ...emptyConfState, voters: [1n, 2n, 3n] };

function messageOf(type: MessageType, fields: Partial<Message>): Message {
  const none = { to: 0n, from: 0n, term: 0, logTerm: 0, index: 0, entries: [], commit: 0, vote: 0n };
  const rest = { snapshot: undefined, reject: false, rejectHint: 0, context: utf8(""), responses: [] };
  return { ...none, ...rest, type, ...fields };
}

function entry(index: number, term: number, id = `w${index}`): Entry {
  return { index, term, type: "normal", data: encodeWrite({ id, key: "k", value: id }) };
}

function processOf(memberId: MemberId): SimProcess {
  return new SimProcess(world, memberId, 1, () => undefined);
}

function sender(memberId: MemberId, more: { log?: Partial<WalReplay>; hasUnsyncedLog?: boolean } = {}): Sender {
  const snapshot = { index: 3, term: 1, confState: voters };
  const log: WalReplay = {
    metadata: { clusterId: 1n, memberId },
    hardState: { term: 1, vote: 0n, commit: 3 },
    snapshot,
    installing: undefined,
    entries: [],
    repair: undefined,
    ...more.log,
  };
  const node = { status: () => ({ confState: voters }) } as unknown as RaftNode;
  return { process: processOf(memberId), node, hasUnsyncedLog: more.hasUnsyncedLog ?? false, readLog: async () => log };
}

const reported: string[] = [];
const report = (checker: string): void => void reported.push(checker);
/** The first checker that has reported since the last call, or "". */
const found = (): string => reported.splice(0)[0] ?? "";

t.test("oneLeaderPerTerm", async (t) => {
  const checker = new OneLeaderPerTerm(report);
  checker.onSend(sender(1n), [messageOf("MsgApp", { from: 1n, term: 2 })]);
  checker.onSend(sender(2n), [messageOf("MsgHeartbeat", { from: 2n, term: 3 })]);
  t.equal(found(), "");
  checker.onSend(sender(3n), [messageOf("MsgHeartbeat", { from: 3n, term: 2 })]);
  t.equal(found(), "oneLeaderPerTerm");
});

t.test("electionQuorum: too few votes, and two votes of one", async (t) => {
  const checker = new ElectionQuorum(report);
  checker.onSend(sender(2n), [messageOf("MsgVoteResp", { from: 2n, to: 1n, term: 2 })]);
  checker.onSend(sender(1n), [messageOf("MsgApp", { from: 1n, term: 2 })]);
  t.equal(found(), "");
  checker.onSend(sender(1n), [messageOf("MsgApp", { from: 1n, term: 3 })]);
  t.equal(found(), "electionQuorum");
  const other = new ElectionQuorum(report);
  other.onSend(sender(2n), [messageOf("MsgVoteResp", { from: 2n, to: 1n, term: 2 })]);
  other.onSend(sender(2n), [messageOf("MsgVoteResp", { from: 2n, to: 3n, term: 2, reject: true })]);
  t.equal(found(), "");
  other.onSend(sender(2n), [messageOf("MsgVoteResp", { from: 2n, to: 3n, term: 2 })]);
  t.equal(found(), "electionQuorum");
});

t.test("logMatching: other data, and another past", async (t) => {
  const checker = new LogMatching(report);
  checker.onSend(sender(1n), [messageOf("MsgApp", { logTerm: 1, entries: [entry(4, 2), entry(5, 2)] })]);
  checker.onSend(sender(1n), [messageOf("MsgApp", { logTerm: 2, entries: [entry(5, 2)] })]);
  t.equal(found(), "");
  checker.onSend(sender(1n), [messageOf("MsgApp", { logTerm: 2, entries: [entry(5, 2, "other")] })]);
  t.equal(found(), "logMatching");
  const other = new LogMatching(report);
  other.onSend(sender(1n), [messageOf("MsgApp", { logTerm: 2, entries: [entry(5, 3)] })]);
  other.onSend(sender(1n), [messageOf("MsgApp", { logTerm: 1, entries: [entry(5, 3)] })]);
  t.equal(found(), "logMatching");
});

t.test("commitQuorum: too few holders, and an earlier term's entry by counting", async (t) => {
  const lead = (commit: number, entries: readonly Entry[] = []): Message =>
    messageOf("MsgApp", { from: 1n, term: 2, commit, entries });
  const checker = new CommitQuorum(report);
  checker.onSend(sender(1n), [lead(3, [entry(5, 2)])]);
  checker.onSend(sender(2n), [messageOf("MsgAppResp", { from: 2n, term: 2, index: 5 })]);
  checker.onSend(sender(1n), [lead(5, [entry(6, 2)])]);
  t.equal(found(), "");
  checker.onSend(sender(1n), [lead(6)]);
  t.equal(found(), "commitQuorum");
  const other = new CommitQuorum(report);
  other.onSend(sender(1n), [lead(3, [entry(4, 1), entry(5, 2)])]);
  other.onSend(sender(2n), [messageOf("MsgAppResp", { from: 2n, term: 2, index: 4 })]);
  other.onSend(sender(1n), [lead(4)]);
  t.equal(found(), "commitQuorum");
});

t.test("leaderCompleteness", async (t) => {
  const agreed = new AgreedLog();
  agreed.onEntryApplied(processOf(1n), new KvState(), entry(4, 1));
  const checker = new LeaderCompleteness(report, agreed);
  const leads = async (term: number, entries: readonly Entry[]): Promise<void> => {
    checker.onSend(sender(2n, { log: { entries } }), [messageOf("MsgHeartbeat", { from: 2n, term })]);
    await new Promise((resolve) => setImmediate(resolve));
  };
  await leads(2, [entry(4, 1)]);
  t.equal(found(), "");
  await leads(3, []);
  t.equal(found(), "leaderCompleteness");
});

t.test("stateMachineSafety: another history, and the same place twice", async (t) => {
  const agreed = new AgreedLog();
  const checker = new StateMachineSafety(report, agreed);
  const apply = (applied: Entry): void => {
    const state = new KvState();
    state.mix(applied);
    checker.onEntryApplied(processOf(1n), state, applied);
    agreed.onEntryApplied(processOf(1n), state, applied);
  };
  apply(entry(4, 1));
  apply(entry(4, 1));
  t.equal(found(), "");
  apply(entry(4, 1, "other"));
  t.equal(found(), "stateMachineSafety");
  const state = new KvState();
  state.moveTo(4, 1);
  new StateMachineSafety(report, agreed).onApply(processOf(1n), state, [entry(4, 1)], { index: 4, term: 1 });
  t.equal(found(), "stateMachineSafety");
});

t.test("appliedOnce: at two indexes, and after it was rejected", async (t) => {
  const checker = new AppliedOnce(report);
  checker.onEntryApplied(processOf(1n), new KvState(), entry(4, 1, "a"));
  checker.onEntryApplied(processOf(2n), new KvState(), entry(4, 1, "a"));
  t.equal(found(), "");
  checker.onEntryApplied(processOf(2n), new KvState(), entry(5, 1, "a"));
  t.equal(found(), "appliedOnce");
  const other = new AppliedOnce(report);
  other.onWriteRejected("a");
  other.onEntryApplied(processOf(1n), new KvState(), entry(4, 1, "a"));
  t.equal(found(), "appliedOnce");
});

t.test("acknowledgedWrites", async (t) => {
  const checker = new AcknowledgedWrites(report);
  const state = new KvState();
  state.write({ id: "a", key: "k", value: "a" }, 4);
  checker.onWriteAcknowledged({ id: "a", key: "k", index: 4 });
  checker.onEnd([{ memberId: 1n, state }]);
  t.equal(found(), "");
  checker.onEnd([{ memberId: 2n, state: new KvState() }]);
  t.equal(found(), "acknowledgedWrites");
});

t.test("linearizableReads: an index from before, and a value from before", async (t) => {
  const read = { memberId: 1n, key: "k", index: 5, writtenAt: 4, floors: { applied: 5, written: 4 } };
  new LinearizableReads(report).onRead(read);
  t.equal(found(), "");
  new LinearizableReads(report).onRead({ ...read, index: 4 });
  t.equal(found(), "linearizableReads");
  new LinearizableReads(report).onRead({ ...read, writtenAt: 3 });
  t.equal(found(), "linearizableReads");
});

t.test("membershipSafety: disjoint quorums, no voters, and different views", async (t) => {
  const change = (confState: ConfState, other?: ConfState): string => {
    const checker = new MembershipSafety(report, { index: 3, confState: voters });
    checker.onConfChanged(processOf(1n), 5, confState);
    checker.onConfChanged(processOf(2n), 5, other ?? confState);
    return found();
  };
  const four = { ...voters, voters: [1n, 2n, 3n, 4n] };
  t.equal(change(four), "");
  t.equal(change({ ...voters, voters: [4n, 5n, 6n], votersOutgoing: [1n, 2n, 3n] }), "", "joint");
  t.equal(change({ ...voters, voters: [3n, 4n, 5n] }), "membershipSafety");
  t.equal(change({ ...voters, voters: [] }), "membershipSafety");
  t.equal(change(four, voters), "membershipSafety");
});

t.test("durablePromises: an acknowledgement before the sync, and a vote that the disk does not have", async (t) => {
  const acknowledgement = [messageOf("MsgAppResp", { from: 1n, to: 2n, term: 2, index: 4 })];
  new DurablePromises(report).onSend(sender(1n), acknowledgement);
  t.equal(found(), "");
  new DurablePromises(report).onSend(sender(1n, { hasUnsyncedLog: true }), acknowledgement);
  t.equal(found(), "durablePromises");
  const grant = async (hardState: WalReplay["hardState"]): Promise<string> => {
    const granted = [messageOf("MsgVoteResp", { from: 1n, to: 2n, term: 2 })];
    new DurablePromises(report).onSend(sender(1n, { log: { hardState } }), granted);
    await new Promise((resolve) => setImmediate(resolve));
    return found();
  };
  t.equal(await grant({ term: 2, vote: 2n, commit: 3 }), "");
  t.equal(await grant({ term: 1, vote: 0n, commit: 3 }), "durablePromises");
});
