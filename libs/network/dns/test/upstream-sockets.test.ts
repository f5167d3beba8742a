import { createSocket } from "node:dgram";
import { once } from "node:events";
import t, { type Test } from "tap";
import { queriesPerSocketMax, sendDatagram } from "../src/upstream-sockets.ts";

/** Echoes each datagram but `silent`, after one that is not the response. */
async function echoServer(t: Test) {
  const socket = createSocket("udp4");
  const ports: number[] = [];
  socket.on("message", (bytes, { port }) => {
    ports.push(port);
    if (bytes.toString() !== "silent") for (const reply of ["other", bytes]) socket.send(reply, port, "127.0.0.1");
  });
  await once(socket.bind(0, "127.0.0.1"), "listening");
  t.teardown(() => void socket.close());
  const server = { host: "127.0.0.1", port: socket.address().port };
  const query = (text: string, timeoutMs = 30_000) =>
    sendDatagram(server, Buffer.from(text), (bytes) => (bytes.toString() === text ? text : undefined), timeoutMs);
  return { ports, query };
}

t.test("queries in a row share a source port, which soon changes", async (t) => {
  const { ports, query } = await echoServer(t);
  for (let count = 0; count < 3 * queriesPerSocketMax; count++) await query(`query ${count}`);
  const uses = [...Map.groupBy(ports, (port) => port).values()].map(({ length }) => length);
  t.ok(uses.length >= 2 && uses.length < queriesPerSocketMax, `${uses.length} ports`);
  t.ok(ports.some((port, index) => index <= queriesPerSocketMax && port !== ports[0]));
});

t.test("concurrent queries have a port each, and get their own responses", async (t) => {
  const { ports, query } = await echoServer(t);
  await query("first");
  t.same(await Promise.all(["a", "b", "c"].map((text) => query(text))), ["a", "b", "c"]);
  t.equal(new Set(ports.slice(1)).size, 3);
});

t.test("a query fails without a response, or without a server, and the next one works", async (t) => {
  const { query } = await echoServer(t);
  await t.rejects(query("silent", 20), /has not responded/);
  t.equal(await query("next"), "next");
  const closed = sendDatagram({ host: "127.0.0.1", port: 1 }, Buffer.from("a"), () => true, 30_000);
  await t.rejects(closed, { code: "ECONNREFUSED" });
});
