// A stream that starts after its client has disconnected would never end, and would count against `streamsMax` forever.
import { once } from "node:events";
import { connect, constants } from "node:http2";
import { setImmediate as nextTurn } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import t, { type Test } from "tap";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { startHttpServer } from "../src/transport/http-server.ts";
import type { RawRequest } from "../src/request/raw-request.ts";
import { serving, testCa } from "./support/test-server.ts";

const ca = testCa.certificatePem;

/** Holds every request until it is released, then responds with a stream. */
async function heldServer(t: Test, expected: number) {
  const [arrived, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const requests: RawRequest[] = [];
  const streams: AbortSignal[] = [];
  const server = await startHttpServer(systemPlatform, {
    addresses: [{ host: "127.0.0.1", port: 0 }],
    tls: { ...serving, clientCaPem: undefined },
    logger: silentLogger,
    handle: async (request) => {
      if (requests.push(request) === expected) arrived.resolve();
      await released.promise;
      return { response: { kind: "stream", contentType: "", run: ({ signal }) => streams.push(signal) }, warnings: [] };
    },
  });
  t.teardown(() => server.close(0));
  return {
    port: server.addresses[0]?.port ?? 0,
    arrived: arrived.promise,
    requests,
    streams,
    release: async () => {
      released.resolve();
      await nextTurn();
    },
    disconnected: async () => {
      await server.connectionsEnded(30_000);
      // TLS and HTTP each see the close one event loop turn later.
      for (let turn = 0; turn < 3; turn++) await nextTurn();
    },
  };
}

t.test("HTTP/2: a request that is reset before its response starts no stream", async (t) => {
  const server = await heldServer(t, 1);
  const session = connect(`https://127.0.0.1:${server.port}`, { ca });
  const request = session.request({ ":path": "/watch" });
  await server.arrived;
  request.close(constants.NGHTTP2_CANCEL);
  await once(request, "close");
  session.destroy();
  await server.disconnected();
  t.equal(server.requests[0]?.signal().aborted, true, "a late check sees that the client has disconnected");
  t.equal(server.requests[0]?.remoteAddress, "127.0.0.1", "the audit log can still say where it came from");
  await server.release();
  t.equal(server.streams.length, 0);
});

for (const when of ["before", "after"]) {
  t.test(`HTTP/1.1: requests behind an open one end with their connection, closed ${when} the responses`, async (t) => {
    const server = await heldServer(t, 3);
    const socket = connectTls({ host: "127.0.0.1", port: server.port, ca });
    socket.write("GET /watch HTTP/1.1\r\nhost: a\r\n\r\n".repeat(3));
    await server.arrived;
    if (when === "after") await server.release();
    socket.destroy();
    await server.disconnected();
    await server.release();
    t.strictSame(
      server.requests.map((request) => request.signal().aborted),
      [true, true, true],
    );
    t.equal(server.streams.length, when === "after" ? 3 : 0);
  });
}
