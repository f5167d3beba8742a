// Members whose connections are delayed, and stall as after a lost packet.
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import t, { type Test } from "tap";
import { assertDefined, systemTimers, type Timers } from "@triarch/base";
import { waitFor } from "@triarch/test-support";
import { transportLimits } from "../src/limits.ts";
import { proposeAll, TestCluster } from "./support.ts";

const roundTripMs = 300;

/** Forwards connections to a port on loopback, half a round trip later. */
async function slowRelay(t: Test, portOf: () => number | undefined) {
  const sockets: Socket[] = [];
  const controlCallers: Socket[] = [];
  const forward = (from: Socket, to: Socket): void => {
    sockets.push(from.setNoDelay(true));
    from.on("data", (chunk) => void delay(roundTripMs / 2).then(() => to.write(chunk)));
    from.on("error", () => undefined).once("close", () => to.destroy());
  };
  const server = createServer((caller) => {
    const port = portOf();
    if (port === undefined) return void caller.destroy();
    const target = connect(port, "127.0.0.1");
    caller.once("data", (hello) => hello.includes('"control"') && controlCallers.push(caller));
    forward(caller, target);
    forward(target, caller);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, controlCallers };
}

t.test("distant members elect a leader, and a stalled connection neither deposes it nor stops writes", async (t) => {
  // The TCP handshake with a relay is quick, so it takes many pings to displace that sample.
  const timers: Timers = {
    ...systemTimers,
    every: (intervalMs, run) =>
      systemTimers.every(intervalMs === transportLimits.pingIntervalMs ? 20 : intervalMs, run),
  };
  const cluster = new TestCluster(t, [1n, 2n, 3n], { timers });
  const relays = await Promise.all(cluster.members.map((member) => slowRelay(t, () => member.node?.peerAddress.port)));
  const distancesMs = new Map<bigint, number>();
  const start = (member: (typeof cluster.members)[number]) =>
    cluster.startOne(member, {
      peerUrlOf: (id) => relays[Number(id) - 1]?.url,
      onQuorumContact: (distanceMs) => distancesMs.set(member.id, distanceMs),
    });
  const nodes = await Promise.all(cluster.members.map(start));
  const isDistant = (ms = 0): boolean => ms >= roundTripMs - 5;
  await waitFor(() => cluster.members.every(({ id }) => isDistant(distancesMs.get(id))), {
    what: "all know their distance",
  });
  t.ok(nodes.every((node) => node.status().peers.every((peer) => isDistant(peer.roundTripMs))));

  const leader = await cluster.leader();
  const { term } = leader.node;
  const stalled = relays.flatMap(({ controlCallers }) => controlCallers);
  for (const caller of stalled) caller.pause();
  const follower = nodes.find((node) => !node.isLeader);
  proposeAll(assertDefined(follower, "a member follows"), ["during"]);
  await cluster.applied(1);
  t.strictSame(
    nodes.map((node) => [node.term, node.leader]),
    nodes.map(() => [term, leader.id]),
    "a write took two round trips, which is longer than a LAN's election timeout",
  );
  for (const caller of stalled) caller.resume();

  await cluster.stopOne(leader);
  t.not((await cluster.leader()).id, leader.id);
});
