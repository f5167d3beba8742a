// A follower that hears its leader while its own connections to the leader are broken, as just after a hang or a partition.
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import t, { type Test } from "tap";
import { assertDefined, systemClock, systemTimers, utf8Text, type Clock, type Timers } from "@triarch/base";
import { waitFor } from "@triarch/test-support";
import { transportLimits } from "../src/limits.ts";
import { proposeAll, TestCluster } from "./support.ts";

/** Forwards connections to a port on loopback. */
async function relayTo(t: Test, port: number) {
  const links = new Set<{ caller: Socket; target: Socket }>();
  const state = { isAccepting: true };
  const server = createServer((caller) => {
    if (!state.isAccepting) return void caller.destroy();
    const link = { caller, target: connect(port, "127.0.0.1") };
    links.add(link);
    for (const socket of Object.values(link)) socket.on("error", () => undefined);
    caller.pipe(link.target).pipe(caller);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const cut = () => links.forEach((link) => Object.values(link).forEach((socket) => socket.destroy()));
  t.teardown(() => {
    cut();
    server.close();
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    state,
    cut,
    /** The open connections stay open, and carry nothing more. */
    mute: () => links.forEach((link) => Object.values(link).forEach((socket) => socket.unpipe())),
  };
}

/** The follower dials its leader through a relay, and checks its connections only when the test says so. */
async function relayedFollower(t: Test) {
  const cluster = new TestCluster(t, [1n, 2n, 3n]);
  const [first, second, follower] = cluster.members;
  await cluster.start([assertDefined(first, "a member"), assertDefined(second, "a member")]);
  const leader = await cluster.leader();
  const relay = await relayTo(t, leader.node.peerAddress.port);
  const refused: string[] = [];
  let laterMs = 0;
  let checkConnections = (): void => undefined;
  const clock: Clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + laterMs };
  const timers: Timers = {
    ...systemTimers,
    every: (intervalMs, run) => {
      if (intervalMs !== transportLimits.pingIntervalMs) return systemTimers.every(intervalMs, run);
      checkConnections = run;
      return { cancel: () => undefined };
    },
  };
  const node = await cluster.startOne(assertDefined(follower, "a member"), {
    clock,
    timers,
    peerUrlOf: (id) => (id === leader.id ? relay.url : undefined),
    onProposalsRefused: (payloads) => refused.push(...payloads.map((payload) => utf8Text(payload))),
  });
  const isConnected = () => node.status().peers.some(({ id, link }) => id === leader.id && link === "connected");
  /** Proposes as the store does: again only after a rejection. */
  const write = async (item: string): Promise<void> => {
    const isApplied = () => leader.machine.items.includes(item);
    while (!isApplied()) {
      const rejections = refused.length;
      await waitFor(() => node.leader === leader.id, { what: "a leader" });
      if (node.leader === 0n) continue;
      proposeAll(node, [item]);
      await waitFor(() => isApplied() || refused.length > rejections, { what: `${item} is applied or rejected` });
    }
  };
  await write("before");
  const checkAfter = (silentMs: number): void => {
    laterMs += silentMs;
    checkConnections();
  };
  return { leader, relay, refused, isConnected, write, checkAfter };
}

t.test("a proposal that could not be sent to the leader is rejected, and reaches no log", async (t) => {
  const { leader, relay, refused, isConnected, write } = await relayedFollower(t);
  relay.state.isAccepting = false;
  relay.cut();
  await waitFor(() => !isConnected(), { what: "the connections are closed" });
  const written = write("during");
  await waitFor(() => refused.includes("during"), { what: "a rejection" });
  relay.state.isAccepting = true;
  await written;
  await write("after");
  t.strictSame(leader.machine.items, ["before", "during", "after"]);
});

t.test("silence replaces both connections at once", async (t) => {
  const { leader, relay, write, checkAfter } = await relayedFollower(t);
  relay.mute();
  // A response that was already on its way would count as a sign of life.
  for (let turns = 0; turns < 10; turns++) await systemTimers.nextTurn();
  // The limit grows with the measured round trip, which a busy machine lengthens. At twice the limit, inbound connections end too.
  checkAfter(1.9 * transportLimits.silenceMaxMs);
  await write("after");
  t.strictSame(leader.machine.items, ["before", "after"]);
});
