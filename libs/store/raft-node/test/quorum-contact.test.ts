import t from "tap";
import { makeMessage } from "@triarch/raft";
import { waitFor } from "@triarch/test-support";
import { QuorumContact } from "../src/node/quorum-contact.ts";
import { TestCluster } from "./support.ts";

const voters = [1n, 2n, 3n, 4n, 5n];

t.test("a leader needs a majority of distinct voters for each contact", async (t) => {
  const contact = new QuorumContact();
  const afterResponseFrom = (from: bigint) => {
    contact.received(makeMessage("MsgHeartbeatResp", { from, to: 1n }));
    return contact.take({ id: 1n, leader: 1n, voters });
  };
  const learner = 9n;
  t.strictSame([2n, 2n, learner, 3n, 4n, 5n].map(afterResponseFrom), [false, false, false, true, false, true]);
});

t.test("a follower needs a heartbeat from its current leader", async (t) => {
  const contact = new QuorumContact();
  contact.received(makeMessage("MsgHeartbeat", { from: 2n, to: 1n }));
  const under = (leader: bigint) => contact.take({ id: 1n, leader, voters });
  t.strictSame([0n, 3n, 2n, 2n].map(under), [false, false, true, false]);
});

t.test("every member of a running cluster reports contact", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n, 3n]);
  const counts = [0, 0, 0];
  for (const [i, member] of cluster.members.entries())
    await cluster.start([member], { onQuorumContact: () => void (counts[i]! += 1) });
  await t.resolves(waitFor(() => counts.every((count) => count >= 3), { what: "three contacts each" }));
});
