// Attempts made before the election timeout must not disrupt an election that is about to succeed.
import t from "tap";
import { seededRng, systemTimers, type Timers } from "@triarch/base";
import type { Role } from "@triarch/raft";
import { waitFor } from "@triarch/test-support";
import { fastElectionAttemptsMax } from "../src/limits.ts";
import { FastElection } from "../src/node/fast-election.ts";
import { TestCluster } from "./support.ts";

/** Timers whose one-shot callbacks fire only when the test triggers them. */
function heldTimers(): { readonly timers: Timers; readonly waits: Set<() => void>; readonly endOne: () => void } {
  const waits = new Set<() => void>();
  const after: Timers["after"] = (_delayMs, run) => {
    waits.add(run);
    return { cancel: () => void waits.delete(run) };
  };
  const endOne = (): void => {
    const [run] = waits;
    if (run === undefined) throw new Error("nobody waits");
    waits.delete(run);
    run();
  };
  return { timers: { ...systemTimers, after }, waits, endOne };
}

/** Member 1, which voted for member 3 and has just lost its connection to it. */
function afterTheLeadersDeath(distanceMs = 0) {
  const { timers, waits, endOne } = heldTimers();
  const member = { id: 1n, leader: 3n, role: "follower" as Role, term: 5, vote: 3n, campaigns: 0 };
  new FastElection({
    enabled: true,
    retryDelayMs: 100,
    distanceMs: () => distanceMs,
    rng: seededRng(1),
    timers,
    status: () => ({ ...member }),
    forgetLeader: () => (member.leader = 0n),
    campaign: () => (member.campaigns += 1),
  }).peerLost(3n);
  return { member, waits, endOne };
}

t.test("no attempt outlives its election, to break into a hand-over that follows", async (t) => {
  const { timers, waits, endOne } = heldTimers();
  const cluster = new TestCluster(t, [1n, 2n, 3n], { timers, timing: { electionTicks: 600 } });
  await cluster.start();
  const links = () => cluster.members.flatMap(({ node }) => node?.status().peers ?? []);
  await waitFor(() => links().filter(({ link }) => link === "connected").length === 6, { what: "all are connected" });
  t.equal(waits.size, 3, "each member is about to campaign");
  endOne();
  await cluster.leader();
  t.equal(waits.size, 0);
});

t.test("a member does not campaign against the candidate that it has just voted for", async (t) => {
  const { member, endOne } = afterTheLeadersDeath();
  Object.assign(member, { term: 6, vote: 2n });
  endOne();
  t.equal(member.campaigns, 0);
  endOne();
  t.equal(member.campaigns, 1, "but it does when that one has had its time");
});

t.test("after a split vote the next attempt is made, up to their bound", async (t) => {
  const { member, waits, endOne } = afterTheLeadersDeath();
  for (let attempt = 1; attempt <= fastElectionAttemptsMax; attempt++) {
    endOne();
    t.equal(member.campaigns, attempt);
    Object.assign(member, { term: member.term + 1, vote: member.id });
  }
  t.equal(waits.size, 0);
});

t.test("at a distance, a pre-vote is repeated, but a campaign that is past it gets its time", async (t) => {
  const { member, endOne } = afterTheLeadersDeath(150);
  const campaignsAfter = (state: Partial<typeof member>): number => {
    Object.assign(member, state);
    endOne();
    return member.campaigns;
  };
  t.strictSame([campaignsAfter({}), campaignsAfter({ role: "preCandidate" })], [1, 2]);
  t.equal(campaignsAfter({ role: "follower" }), 2, "it has withdrawn for another member");
  t.equal(campaignsAfter({}), 3, "which has not won");
  t.equal(campaignsAfter({ role: "candidate", term: 6, vote: 1n }), 3, "it awaits the votes");
  t.equal(campaignsAfter({}), 4);
});
