// Start-up and shutdown: the effect of a stop on requests and watches, and the errors of a failed start.
import http from "node:http";
import t from "tap";
import { request } from "undici";
import { configMap, startTestServer, token } from "./support/test-server.ts";

const authorization = `Bearer ${token}`;

t.test("a stop ends watches, completes a request in flight, and rejects new ones", async (t) => {
  const server = await startTestServer({ tls: undefined });
  const url = server.url.replace("https", "http");
  const port = Number(new URL(url).port);
  const watching = await request(`${url}/api/v1/configmaps?watch=1`, { headers: { authorization } });
  const watchEnded = (async () => {
    for await (const _ of watching.body) continue;
  })();
  // A request whose body arrives slowly is running when the stop begins.
  const body = JSON.stringify(configMap("slow"));
  const slow = http.request({
    port,
    host: "127.0.0.1",
    method: "POST",
    path: "/api/v1/namespaces/default/configmaps",
    headers: { authorization, "content-type": "application/json", "content-length": body.length },
  });
  const responded = new Promise<http.IncomingMessage>((resolve, reject) =>
    slow.once("response", resolve).once("error", reject),
  );
  slow.write(body.slice(0, 10));
  await new Promise((resolve) =>
    slow.once("socket", (socket) => (socket.connecting ? socket.once("connect", resolve) : resolve(undefined))),
  );
  const ready = async (): Promise<number> =>
    (await request(`${url}/readyz`, { headers: { authorization } })).statusCode;
  t.equal(await ready(), 200);
  const closed = server.close();
  t.equal(await ready(), 503, "not ready first");
  slow.end(body.slice(10));
  const reply = await responded;
  t.match([reply.statusCode], [201]);
  reply.resume();
  await watchEnded;
  await closed;
  await t.rejects(request(`${url}/readyz`), { code: "ECONNREFUSED" });
});

t.test("several addresses on one server; a taken port is named", async (t) => {
  const server = await startTestServer({
    listen: [
      { host: "127.0.0.1", port: 0 },
      { host: "127.0.0.2", port: 0 },
    ],
  });
  t.teardown(() => server.close());
  t.equal(server.server.addresses.length, 2);
  const second = server.server.addresses[1];
  const { statusCode } = await request(`https://127.0.0.2:${second?.port}/livez`, { dispatcher: server.agent }).catch(
    (error: unknown) => {
      // The certificate is for 127.0.0.1, so this error shows that TLS is served here too.
      t.match(error, { code: "ERR_TLS_CERT_ALTNAME_INVALID" });
      return { statusCode: 200 };
    },
  );
  t.equal(statusCode, 200);
  const taken = server.server.addresses[0];
  await t.rejects(
    startTestServer({ listen: [{ host: "127.0.0.1", port: taken?.port ?? 0 }] }),
    /is in use by another process/,
  );
});
