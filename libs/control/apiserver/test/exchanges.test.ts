// What the transport passes to the handler, and what it rejects itself.
import { once } from "node:events";
import { connect, type OutgoingHttpHeaders } from "node:http2";
import { text } from "node:stream/consumers";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { jsonResponse } from "../src/request/response.ts";
import { startHttpServer } from "../src/transport/http-server.ts";
import { serving, testCa } from "./support/test-server.ts";

const server = await startHttpServer(systemPlatform, {
  addresses: [{ host: "127.0.0.1", port: 0 }],
  tls: { ...serving, clientCaPem: undefined },
  logger: silentLogger,
  handle: async ({ body, bodyStream }) => {
    const streamed = bodyStream === undefined ? "" : await text(bodyStream);
    return { response: jsonResponse({ buffered: Buffer.from(body).toString(), streamed }), warnings: [] };
  },
});
const session = connect(`https://127.0.0.1:${server.addresses[0]?.port ?? 0}`, { ca: testCa.certificatePem });
t.teardown(async () => {
  session.destroy();
  await server.close(0);
});

async function send(headers: OutgoingHttpHeaders, body?: string): Promise<unknown> {
  const request = session.request({ ":path": "/api/v1/pods", ...headers }, { endStream: body === undefined });
  if (body !== undefined) request.end(body);
  await once(request, "response");
  return JSON.parse(await text(request));
}

t.test("a body is read without Content-Type or Content-Length, except that of a GET", async (t) => {
  for (const method of ["POST", "PUT", "PATCH", "DELETE"]) {
    t.same(await send({ ":method": method }, "body"), { buffered: "body", streamed: "" }, method);
    t.same(await send({ ":method": method }), { buffered: "", streamed: "" }, `${method} without a body`);
  }
  t.same(await send({ ":method": "GET" }, "body"), { buffered: "", streamed: "" });
});

t.test("only the proxy subresource gets its body as a stream", async (t) => {
  const post = (path: string) => send({ ":method": "POST", ":path": `/api/v1/namespaces/n/${path}` }, "body");
  t.same(await post("pods/p/proxy/upload"), { buffered: "", streamed: "body" });
  t.same(await post("pods/proxy/eviction"), { buffered: "body", streamed: "" });
  t.same(await post("configmaps?x=/pods/p/proxy"), { buffered: "body", streamed: "" });
});

t.test("a method that spells a verb does not reach the handler", async (t) => {
  for (const method of ["LIST", "DELETECOLLECTION", "get", "TRACE"]) {
    t.match(await send({ ":method": method }), { kind: "Status", code: 405 }, method);
  }
});

t.test("a target that is not a path is rejected", async (t) => {
  t.match(await send({ ":method": "OPTIONS", ":path": "*" }), { kind: "Status", code: 400 });
});
