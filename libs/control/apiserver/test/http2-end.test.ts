import { once } from "node:events";
import { connect } from "node:http2";
import { createServer, type AddressInfo } from "node:net";
import { connect as connectTls } from "node:tls";
import t from "tap";
import { startTestServer, token } from "./support/test-server.ts";

const dataFrame = 0;
const endStream = 1;

/** The DATA frames among a server's bytes. */
function dataFrames(bytes: Buffer) {
  const frames = [];
  for (let at = 0; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
    if (bytes[at + 3] !== dataFrame) continue;
    frames.push({ empty: bytes.readUIntBE(at, 3) === 0, last: (bytes.readUInt8(at + 4) & endStream) !== 0 });
  }
  return frames;
}

t.test("an HTTP/2 response ends with its body, so that a dying server cannot break it in between", async (t) => {
  const server = await startTestServer();
  const { hostname: host, port } = new URL(server.url);
  const received: Buffer[] = [];
  const relay = createServer((client) => {
    const backend = connectTls({ host, port: Number(port), ca: server.ca.certificatePem, ALPNProtocols: ["h2"] });
    backend.on("data", (chunk: Buffer) => received.push(chunk));
    for (const socket of [client, backend]) socket.on("error", () => undefined);
    client.pipe(backend).pipe(client);
  }).listen(0, "127.0.0.1");
  await once(relay, "listening");
  const session = connect(`http://127.0.0.1:${(relay.address() as AddressInfo).port}`);
  t.teardown(async () => {
    session.destroy();
    relay.close();
    await server.close();
  });
  for (const path of ["/api/v1/namespaces/default", "/api/v1/namespaces/absent", "/api/v1/namespaces"]) {
    const before = dataFrames(Buffer.concat(received)).length;
    await once(session.request({ ":path": path, authorization: `Bearer ${token}` }).resume(), "end");
    t.strictSame(dataFrames(Buffer.concat(received)).slice(before), [{ empty: false, last: true }], path);
  }
});
