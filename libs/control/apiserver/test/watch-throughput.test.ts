// A watcher that reads promptly keeps up when each turn of the event loop commits more than a socket's buffer holds.
import { once } from "node:events";
import { connect } from "node:http2";
import { get } from "node:https";
import type { Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import t, { type Test } from "tap";
import { utf8 } from "@triarch/base";
import { configMap, startTestServer, testCa, token } from "./support/test-server.ts";

const path = "/api/v1/namespaces/default/configmaps?watch=1";
const headers = { authorization: `Bearer ${token}` };
const ca = testCa.certificatePem;
const windowBytes = 16 * 1024 * 1024;
const value = "x".repeat(8 * 1024);
const changes = 2_000;
const changesPerTurn = 25;
const stretchTurns = 5;

const clients: Readonly<Record<string, (t: Test, url: string) => Promise<Readable>>> = {
  "HTTP/1.1": (_t, url) =>
    new Promise((resolve, reject) => get(url + path, { ca, headers }, resolve).on("error", reject)),
  "HTTP/2": async (t, url) => {
    const session = connect(url, { ca, settings: { initialWindowSize: windowBytes } });
    t.teardown(() => session.destroy());
    await once(session, "connect");
    session.setLocalWindowSize(windowBytes);
    const stream = session.request({ ":path": path, ...headers });
    await once(stream, "response");
    return stream;
  },
};

for (const [protocol, watch] of Object.entries(clients)) {
  t.test(`a watcher on ${protocol} with TLS is not starved`, async (t) => {
    const server = await startTestServer();
    t.teardown(() => server.close());
    const events = await watch(t, server.url);
    t.teardown(() => events.destroy());
    let received = 0;
    const receivedByTurn: number[] = [];
    events.setEncoding("utf8").on("data", (chunk: string) => (received += chunk.split("\n").length - 1));
    for (let n = 1; n <= changes; n += 1) {
      const name = `m${n}`;
      const object = { ...configMap(name, { value }), metadata: { name, namespace: "default" } };
      const key = `/registry/configmaps/default/${name}`;
      await server.store.put({ key, value: utf8(JSON.stringify(object)), expectedModRevision: 0 });
      if (n % changesPerTurn !== 0) continue;
      await nextTurn();
      receivedByTurn.push(received);
    }
    // TCP's timers can hold up any number of turns, so the best stretch counts. One buffer holds 8 events.
    const best = Math.max(...receivedByTurn.map((total, turn) => total - (receivedByTurn[turn - stretchTurns] ?? 0)));
    t.ok(best / stretchTurns > changesPerTurn / 2, `it reads ${best} events in ${stretchTurns} turns`);
  });
}
