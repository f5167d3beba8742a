import { once } from "node:events";
import { connect } from "node:net";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { freePort } from "@triarch/test-support";
import { listen } from "../src/transport/listeners.ts";

const host = "127.0.0.1";
const skip = process.platform !== "linux" && "needs SO_REUSEPORT";

t.test("a burst of connections is accepted in a few turns of the event loop", { skip }, async (t) => {
  const connections = 128;
  const port = await freePort();
  const all = Promise.withResolvers<void>();
  const turnOfEach: number[] = [];
  let turn = 0;
  const countTurn = (): void => {
    turn += 1;
    if (turnOfEach.length < connections) setImmediate(countTurn);
  };
  const listeners = await listen(systemPlatform, [{ host, port }], (socket) => {
    socket.destroy();
    if (turnOfEach.push(turn) === connections) all.resolve();
  });
  t.teardown(() => listeners.stop());
  countTurn();
  for (let i = 0; i < connections; i++) connect(port, host).resume();
  await all.promise;
  const turns = new Set(turnOfEach).size;
  t.ok(turns < connections / 2, `${turns} turns`);
});

t.test("a port is never shared with another server, and stop releases it", async (t) => {
  const address = { host, port: await freePort() };
  const first = await listen(systemPlatform, [address], () => undefined);
  t.strictSame(first.addresses, [address]);
  const other = { host, port: await freePort() };
  await t.rejects(
    listen(systemPlatform, [other, address], () => undefined),
    /is in use by another process/,
  );
  await first.stop();
  for (const { port } of [address, other]) await t.rejects(once(connect(port, host), "connect"), /ECONNREFUSED/);
});
