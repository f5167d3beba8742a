// Real sockets on both sides of a join, and a fake clock for its silence.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { buffer, text } from "node:stream/consumers";
import t, { type Test } from "tap";
import { FakeClock, waitFor } from "@triarch/test-support";
import { endedSilenceMs, joinStreams } from "../../src/index.ts";

const large = Buffer.alloc(1024 * 1024, "x");

async function pair(t: Test): Promise<readonly [Socket, Socket]> {
  const listener = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const outer = connect({ host: "127.0.0.1", port: (listener.address() as AddressInfo).port, allowHalfOpen: true });
  const [[inner]] = (await Promise.all([once(listener, "connection"), once(outer, "connect")])) as [[Socket], unknown];
  listener.close();
  for (const socket of [outer, inner]) t.teardown(() => socket.destroy());
  return [outer.on("error", () => undefined), inner];
}

async function joined(t: Test) {
  const [[client, clientSide], [server, serverSide]] = await Promise.all([pair(t), pair(t)]);
  const clock = new FakeClock();
  joinStreams(clientSide, serverSide, { timers: clock });
  const isReleased = (): boolean => clientSide.destroyed && serverSide.destroyed;
  return { client, server, clientSide, serverSide, clock, isReleased };
}

const untilEnd = (socket: Socket): Promise<string> => text(socket.iterator({ destroyOnReturn: false }));

t.test("a half-close of either side is passed on, and the other direction continues", async (t) => {
  for (const isClientFirst of [true, false]) {
    const { client, server, isReleased } = await joined(t);
    const [first, second] = isClientFirst ? [client, server] : [server, client];
    first.end("first");
    t.equal(await untilEnd(second), "first");
    second.end(large);
    t.equal((await buffer(first)).length, large.length);
    await waitFor(isReleased, { what: "both connections are closed" });
  }
});

t.test("a reader that gives signs of life may take any time, and a silent one is released", async (t) => {
  const { client, server, clientSide, clock, isReleased } = await joined(t);
  clock.advance(10 * endedSilenceMs);
  t.notOk(isReleased(), "an open connection may be quiet");
  server.resume().end("last");
  await once(clientSide, "finish");
  for (let i = 0; i < 5; i++) {
    clock.advance(endedSilenceMs * 0.9);
    client.write("ping");
    await once(server, "data");
  }
  t.notOk(isReleased());
  clock.advance(endedSilenceMs * 1.2);
  t.ok(isReleased());
});

t.test("a write to a server that has closed does not lose what it had sent", async (t) => {
  const { client, server, serverSide } = await joined(t);
  serverSide.pause();
  const response = large.subarray(0, 100_000);
  await new Promise((resolve) => server.write(response, resolve));
  await once(server.destroy(), "close");
  for (let i = 0; i < 3; i++) await new Promise((resolve) => serverSide.write("ping", resolve));
  serverSide.resume();
  let receivedBytes = 0;
  client.on("data", (chunk: Buffer) => (receivedBytes += chunk.length));
  await waitFor(() => receivedBytes === response.length, { what: "the whole response" });
  await waitFor(() => client.destroyed || client.readableEnded, { what: "its end" });
  t.equal(receivedBytes, response.length);
});

t.test("a reset by either side resets the other", async (t) => {
  for (const isByClient of [true, false]) {
    const { client, server, isReleased } = await joined(t);
    const [breaking, other] = isByClient ? [client, server] : [server, client];
    breaking.resetAndDestroy();
    t.match(await once(other.resume(), "error"), [{ code: "ECONNRESET" }]);
    await waitFor(isReleased, { what: "both connections are closed" });
  }
});

t.test("a client that keeps sending to a server that is gone is stopped", async (t) => {
  const { client, server, isReleased } = await joined(t);
  server.destroy();
  const fill = (): void => void client.write(large, (error) => error ?? fill());
  fill();
  await waitFor(isReleased, { what: "both connections are closed" });
  t.ok(isReleased());
});
