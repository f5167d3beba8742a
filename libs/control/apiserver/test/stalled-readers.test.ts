// A response that is not read is cut, and a quiet watch is not.
import { once } from "node:events";
import { connect as connectHttp2, constants } from "node:http2";
import { connect as connectTls } from "node:tls";
import t from "tap";
import { waitFor } from "@triarch/test-support";
import { configMap, startTestServer, token } from "./support/test-server.ts";

const maps = "/api/v1/namespaces/default/configmaps";
const authorization = `Bearer ${token}`;
t.setTimeout(90_000);
const server = await startTestServer({ transportLimits: { responseStallTimeoutMs: 1_000 } });
t.teardown(() => server.close());
const ca = server.ca.certificatePem;
// More than the kernel's socket buffers take.
for (let i = 0; i < 100; i++) await server.call("POST", maps, configMap(`m${i}`, { a: "x".repeat(150_000) }));

t.test("unread responses are cut on both protocols", async (t) => {
  const session = connectHttp2(server.url, { ca });
  t.teardown(() => session.destroy());
  const open = (path: string) => session.request({ ":path": path, authorization }).on("error", () => undefined);
  let events = "";
  open("/api/v1/namespaces/default/secrets?watch=1").on("data", (chunk: Buffer) => (events += chunk.toString()));

  const socket = connectTls({ host: "127.0.0.1", port: Number(new URL(server.url).port), ca });
  await once(socket, "secureConnect");
  socket.pause().on("error", () => undefined);
  socket.write(`GET ${maps} HTTP/1.1\r\nHost: x\r\nAuthorization: ${authorization}\r\n\r\n`);

  const streams = [maps, `${maps}/m0`, `${maps}?watch=1`].map(open);
  await waitFor(() => streams.every(({ closed }) => closed), { what: "the streams are reset", timeoutMs: 60_000 });
  for (const { rstCode } of streams) t.equal(rstCode, constants.NGHTTP2_INTERNAL_ERROR);
  // Only a write shows a client that does not read that its connection is gone. Servers ignore empty lines.
  const isCut = (): boolean => {
    if (!socket.destroyed) socket.write("\r\n");
    return socket.destroyed;
  };
  await t.resolves(waitFor(isCut, { what: "the HTTP/1.1 connection is closed", timeoutMs: 60_000 }));

  await server.call("POST", "/api/v1/namespaces/default/secrets", { metadata: { name: "late" } });
  await t.resolves(waitFor(() => events.includes("late"), { what: "the quiet watch gets its event" }));
});
