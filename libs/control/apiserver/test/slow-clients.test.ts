// Slow and silent clients are cut, and quiet but legitimate ones are not.
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2, constants } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import t from "tap";
import { waitFor } from "@triarch/test-support";
import { configMap, startTestServer, token } from "./support/test-server.ts";

const maps = "/api/v1/namespaces/default/configmaps";
const authorization = `Bearer ${token}`;
const timeouts = { handshakeTimeoutMs: 1_000, requestReadTimeoutMs: 1_000, idleTimeoutMs: 1_500, lingerMs: 100 };
const server = await startTestServer({ transportLimits: timeouts });
t.teardown(() => server.close());
const port = Number(new URL(server.url).port);
const ca = server.ca.certificatePem;

function open(protocol: string, to = port): Socket {
  const options = { host: "127.0.0.1", port: to, ca, ALPNProtocols: [protocol], allowHalfOpen: true };
  return connectTls(options).on("error", () => undefined);
}

/** Keeps writing `drip`, and never closes its own side. @returns what was received before the server dropped it */
async function dripUntilCut(socket: Socket, first: string | Buffer, drip: string | Buffer): Promise<string> {
  let received = "";
  socket.on("data", (chunk: Buffer) => (received += chunk.toString("latin1"))).on("error", () => undefined);
  if (drip.length === 0) socket.on("end", () => socket.destroy());
  socket.write(first);
  const timer = setInterval(() => socket.write(drip), 50);
  await new Promise((resolve) => socket.once("close", resolve));
  clearInterval(timer);
  return received;
}

function head(method: string, path: string, ...headers: readonly string[]): string {
  return [`${method} ${path} HTTP/1.1`, "Host: x", ...headers, "\r\n"].join("\r\n");
}

function startYamlUpload(session: ClientHttp2Session, name: string): ClientHttp2Stream {
  const headers = { ":method": "POST", ":path": maps, authorization, "content-type": "application/yaml" };
  const stream = session.request(headers).on("error", () => undefined);
  stream.write(`metadata:\n  name: ${name}\n`);
  return stream.resume();
}

t.test("every way of being slow is cut, while watches stay open", async (t) => {
  const session = connectHttp2(server.url, { ca });
  const watch1 = open("http/1.1");
  t.teardown(() => [session, watch1].forEach((connection) => connection.destroy()));
  const events = { http1: "", http2: "" };
  watch1.on("data", (chunk: Buffer) => (events.http1 += chunk.toString()));
  watch1.write(head("GET", `${maps}?watch=1`, `Authorization: ${authorization}`));
  const watch2 = session.request({ ":path": `${maps}?watch=1`, authorization }).on("error", () => undefined);
  watch2.on("data", (chunk: Buffer) => (events.http2 += chunk.toString()));

  const upload = startYamlUpload(session, "cut");
  const uploadResponse = once(upload, "response");
  const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", "latin1");
  const ping = Buffer.from("\0\0\x08\x06\0\0\0\0\x0012345678", "latin1");
  const unfinishedHeaders = Buffer.from("\0\x10\0\x01\x05\0\0\0\x01\x82\x87\x84\0\x01a\x7f\xff\x07", "latin1");
  const idle = connectHttp2(server.url, { ca });
  idle.request({ ":path": "/version" }).resume();
  const length = "Content-Length: 100000";
  const [slowBody, slowHead, rejectedUpgrade] = await Promise.all([
    dripUntilCut(open("http/1.1"), head("POST", maps, length), " "),
    dripUntilCut(open("http/1.1"), "GET /version HTTP/1.1\r\nX: ", "x"),
    dripUntilCut(open("http/1.1"), head("GET", `${maps}?watch=1`, "Connection: Upgrade", "Upgrade: other"), " "),
    dripUntilCut(open("http/1.1"), head("GET", "/api/v1/nodes/n/proxy", "Connection: Upgrade", "Upgrade: other"), " "),
    dripUntilCut(open("http/1.1"), head("GET", maps, "Connection: Upgrade", "Upgrade: websocket"), " "),
    dripUntilCut(open("http/1.1"), head("GET", "/version", length), " "),
    dripUntilCut(open("http/1.1"), head("POST", "/api/v1/nodes/n/proxy", length), " "),
    dripUntilCut(open("http/1.1"), `${head("GET", "/version")}GET /version HTTP/1.1\r\nX: `, "x"),
    dripUntilCut(open("http/1.1"), head("GET", "/version"), ""),
    dripUntilCut(open("http/1.1"), "", ""),
    dripUntilCut(open("h2"), "", ""),
    dripUntilCut(open("h2"), preface, ping),
    dripUntilCut(open("h2"), Buffer.concat([preface, unfinishedHeaders]), "x"),
    dripUntilCut(connectTcp(port, "127.0.0.1"), "", ""),
    dripUntilCut(connectTcp(port, "127.0.0.1"), Buffer.from([0x16, 3, 1, 0x10, 0]), "x"),
    once(idle, "close"),
    once(upload, "close"),
  ]);
  t.match(slowBody, /^HTTP\/1.1 408 .*nothing was applied/s);
  t.match(slowHead, /^HTTP\/1.1 408 /);
  t.match(rejectedUpgrade, /^HTTP\/1.1 400 /);
  t.match(await uploadResponse, [{ ":status": 408 }]);
  t.equal(
    upload.rstCode,
    constants.NGHTTP2_NO_ERROR,
    "the stream is not reset with REFUSED_STREAM, so no client retries it automatically",
  );
  t.equal((await server.call("GET", `${maps}/cut`)).statusCode, 404, "the part that arrived is not applied");

  await server.call("POST", maps, configMap("later"));
  await waitFor(() => events.http1.includes('"later"') && events.http2.includes('"later"'), {
    what: "both watches deliver",
  });
});

t.test("the first part of an HTTP/2 body is not applied when its stream or connection breaks", async (t) => {
  for (const broken of ["stream", "connection"]) {
    const socket = open("h2");
    const session = connectHttp2(server.url, { createConnection: () => socket }).on("error", () => undefined);
    const upload = startYamlUpload(session, broken);
    await once(session.request({ ":path": "/version" }).resume(), "close");
    if (broken === "stream") upload.destroy(new Error("cancelled"));
    else socket.destroy();
    await new Promise((resolve) => upload.once("close", resolve));
    await server.call("POST", maps, configMap(`after-${broken}`));
    t.equal((await server.call("GET", `${maps}/${broken}`)).statusCode, 404, broken);
    session.destroy();
  }
});

t.test("stalled anonymous uploads displace each other, and not a user's from the same address", async (t) => {
  const limits = { uploadBytesMax: 4_000_000, anonymousUploadBytesMax: 1_000_000 };
  const small = await startTestServer({ transportLimits: limits });
  const sockets: Socket[] = [];
  t.teardown(async () => {
    for (const socket of sockets) socket.destroy();
    await small.close();
  });
  const responses: string[] = [];
  const body = JSON.stringify(configMap("large", { a: "x".repeat(400_000) }));
  const upload = (...headers: readonly string[]): Socket => {
    const socket = open("http/1.1", Number(new URL(small.url).port));
    socket.write(head("POST", maps, `Content-Length: ${body.length}`, ...headers) + body.slice(0, -1));
    sockets.push(socket.once("data", (chunk: Buffer) => responses.push(chunk.toString().slice(9, 12))));
    return socket;
  };
  const user = upload(`Authorization: ${authorization}`);
  for (let i = 0; i < 20; i++) upload(...(i % 2 === 0 ? [] : [`Authorization: Bearer invented-${i}`]));
  await waitFor(() => responses.length >= 18, { what: "all but two are rejected" });
  t.same(new Set(responses), new Set(["429"]));
  user.write(body.slice(-1));
  await waitFor(() => responses.includes("201"), { what: "the user's upload is applied" });
});

t.test("one source cannot use up the port", async (t) => {
  const small = await startTestServer({ transportLimits: { connectionsMax: 4 } });
  const from = (localAddress: string): Socket =>
    connectTcp({ host: "127.0.0.1", port: Number(new URL(small.url).port), localAddress }).on("error", () => undefined);
  const hoarded = Array.from({ length: 8 }, () => from("127.0.0.2").resume());
  t.teardown(async () => {
    for (const socket of hoarded) socket.destroy();
    await small.close();
  });
  await waitFor(() => hoarded.filter((socket) => socket.destroyed).length === 4, { what: "the port is full" });
  t.equal((await small.call("GET", "/version")).statusCode, 200);
});
