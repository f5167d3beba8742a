// Under overload, requests expire before they are sent. They must not cost the connections that the others need.
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import t, { type Test } from "tap";
import { buildConnector, Pool } from "undici";
import { systemClock } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { Exchange } from "../src/exchange.ts";
import { RequestQueue } from "../src/request-queue.ts";
import { Transport } from "../src/transport.ts";
import { fakeServer } from "./support.ts";

/** Handshakes and responses wait until the test releases them. */
async function slowServer(t: Test, connections: number) {
  const seen: string[] = [];
  const responses: ServerResponse[] = [];
  const handshakes: (() => void)[] = [];
  const server = createServer((request, response) => {
    seen.push(request.url ?? "");
    responses.push(response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const connect = buildConnector({});
  const pool = new Pool(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {
    connections,
    allowH2: false,
    connect: (options, done) => void handshakes.push(() => connect(options, done)),
  });
  t.teardown(async () => {
    await pool.destroy();
    server.close();
  });
  const queue = new RequestQueue(pool, connections);
  const send = (path: string): Exchange => {
    const exchange = new Exchange({ streaming: false });
    exchange.response.catch(() => undefined);
    queue.add(exchange, { method: "GET", path });
    return exchange;
  };
  return { seen, responses, handshakes, send };
}

t.test("aborted requests are not sent, and close no connection", async (t) => {
  const { seen, responses, handshakes, send } = await slowServer(t, 1);
  const expired = Array.from({ length: 20 }, (_, i) => send(`/expired-${i}`));
  const live = send("/live");
  await waitFor(() => handshakes.length === 1);
  for (const exchange of expired) exchange.abort(new Error("timed out"));
  handshakes[0]!();
  await waitFor(() => responses.length > 0 || handshakes.length > 1);
  t.equal(handshakes.length, 1);
  responses[0]?.end();
  t.equal((await live.response).statusCode, 200);
  t.strictSame(seen, ["/live"]);
  t.notOk(expired.some(({ sent }) => sent));
});

t.test("a burst opens a few connections at a time, up to the limit", async (t) => {
  const { seen, responses, handshakes, send } = await slowServer(t, 10);
  const burst = Array.from({ length: 11 }, (_, i) => send(`/${i}`));
  for (let connected = 0; connected < 10; connected++) {
    await waitFor(() => seen.length === connected && handshakes.length >= Math.min(10, connected + 4));
    t.equal(handshakes.length, Math.min(10, connected + 4));
    handshakes[connected]!();
  }
  for (let i = 0; i < burst.length; i++) {
    await waitFor(() => responses.length > i);
    responses[i]!.end();
  }
  await Promise.all(burst.map(({ response }) => response));
  t.equal(handshakes.length, 10);
});

t.test("a client that uses Leases keeps a connection for them open to every server", async (t) => {
  const server = await fakeServer((_, response) => response.end());
  const other = await fakeServer((_, response) => response.end());
  const access = { servers: [server.url, other.url], insecureSkipTlsVerify: false };
  const transport = new Transport(systemPlatform, { access, clock: systemClock, userAgent: "test" });
  t.teardown(() => Promise.all([transport.close(), server.kill(), other.kill()]));
  await transport.probe(server.url);
  await transport.send(other.url, "lease", { method: "GET", path: "/lease" }).response;
  t.equal(server.probes, 1);
  await transport.probe(server.url);
  await waitFor(() => server.probes === 3);
  await transport.probe(server.url);
  server.stopAccepting();
  t.equal((await transport.send(server.url, "lease", { method: "GET", path: "/lease" }).response).statusCode, 200);
});
