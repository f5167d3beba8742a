import { once } from "node:events";
import type { IncomingMessage, RequestListener, Server, ServerResponse } from "node:http";
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import type { RequestOptions } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { fastify } from "fastify";
import { Agent, Pool, request as undiciRequest } from "undici";
import { ca, clientTls, issue, nextCa, serverTls } from "./credentials.ts";
import { contract, errorCode, listen, next } from "./worlds.ts";

const mutualTls = { ...serverTls, requestCert: true };
const otherClient = await issue(ca, "client");
const peerOf = (socket: Socket): string =>
  `${String((socket as TLSSocket).getPeerCertificate().subject.CN)}@${socket.remoteAddress}`;
const echo: RequestListener = (request, response) => request.pipe(response);

contract("HTTP/1.1 echoes a body, and close waits only for requests in flight", async (t, network) => {
  const server = network.createHttpServer(
    {},
    (request, response) => request.url === "/hang" || echo(request, response),
  );
  const url = `http://127.0.0.1:${await listen(t, server)}`;
  t.equal(await text(await next(network.request(url, { method: "POST" }).end("body"), "response")), "body");
  const hanging = network.request(`${url}/hang`, { agent: false }).end();
  await once(server, "request");
  const closed = once(server.close(), "close");
  t.notOk(hanging.socket?.destroyed);
  server.closeAllConnections();
  t.equal(await errorCode(hanging), "ECONNRESET");
  await closed;
});

contract("a keep-alive agent separates connections by credentials", async (t, network) => {
  const server = network.createHttpsServer(mutualTls, (request, response) => response.end(peerOf(request.socket)));
  const url = `https://127.0.0.1:${await listen(t, server)}`;
  const agent = network.createHttpsAgent({ keepAlive: true });
  const reuses = async (options: RequestOptions): Promise<boolean> => {
    const request = network.request(url, { agent, ...clientTls, ...options }).end();
    t.equal(await text(await next(request, "response")), "client@127.0.0.1");
    return request.reusedSocket;
  };
  t.same([await reuses({}), await reuses({}), await reuses(otherClient), await reuses({})], [false, true, false, true]);
  await reuses({ checkServerIdentity: () => undefined });
  t.equal(Object.keys(agent.freeSockets).length, 2, "a connection with its own identity check is not kept");
  agent.destroy();
});

contract("HTTP/2 has trailers and the client's certificate, and ends with its socket", async (t, network) => {
  const server = network.createSecureHttp2Server(mutualTls).on("stream", (stream: ServerHttp2Stream) => {
    stream.respond({}, { waitForTrailers: true });
    stream.once("wantTrailers", () => stream.sendTrailers({ peer: peerOf(stream.session?.socket as Socket) }));
    stream.pipe(stream);
  });
  const url = `https://127.0.0.1:${await listen(t, server)}`;
  const accepted = next<TLSSocket>(server, "secureConnection");
  const session = network.connectHttp2(url, clientTls).on("error", () => undefined);
  t.ok(session.connecting);
  const stream = session.request({ ":method": "POST" }).end("x".repeat(200_000));
  const [body, trailers] = await Promise.all([text(stream), next<IncomingHttpHeaders>(stream, "trailers")]);
  t.same([body.length, trailers["peer"], session.alpnProtocol], [200_000, "client@127.0.0.1", "h2"]);
  (await accepted).destroy();
  await new Promise((resolve) => session.once("close", resolve));

  const distrustful = network.connectHttp2(url, { ca: nextCa.certificatePem });
  const codes = await Promise.all([errorCode(distrustful), errorCode(distrustful.request())]);
  t.same(codes, ["SELF_SIGNED_CERT_IN_CHAIN", "ERR_HTTP2_STREAM_CANCEL"]);
});

contract("plain HTTP/2 takes a socket whose preface was read", async (t, network) => {
  const http2 = network.createHttp2Server({}).on("request", (_request, response) => response.end("h2c"));
  const server = network.createServer({}, (socket) =>
    socket.once("data", (first: Buffer) => {
      socket.pause().unshift(first);
      http2.emit("connection", socket);
    }),
  );
  const session = network.connectHttp2(`http://127.0.0.1:${await listen(t, server)}`, {});
  t.equal(await text(session.request()), "h2c");
  await new Promise<void>((resolve) => session.close(resolve));
});

contract("undici streams a response, reuses its connection, and reports failures", async (t, network) => {
  const server = network.createHttpsServer(mutualTls, (request, response) =>
    request.method === "POST" ? echo(request, response) : response.write("first"),
  );
  const origin = `https://127.0.0.1:${await listen(t, server)}`;
  const connect = { secureContext: network.createSecureContext(clientTls) };
  const pool = new Pool(origin, network.dispatcherOptions({ connect, connections: 1, allowH2: false }));
  const posts = ["a", Readable.from(["b", "c"])].map(async (body) =>
    (await pool.request({ method: "POST", path: "/", body, headers: { "x-a": ["1", "2"] } })).body.text(),
  );
  t.same(await Promise.all(posts), ["a", "bc"]);
  t.equal(pool.stats.connected, 1);

  const served = once(server, "request") as Promise<[IncomingMessage, ServerResponse]>;
  const { body } = await pool.request({ method: "GET", path: "/" });
  t.equal(String(await next(body, "data")), "first");
  const [, response] = await served;
  response.write("second");
  t.equal(String(await next(body, "data")), "second");
  response.destroy();
  t.equal(await errorCode(body), "UND_ERR_SOCKET");
  await pool.close();

  const dispatcher = new Agent(network.dispatcherOptions({ connect: clientTls, allowH2: false }));
  const watch = await undiciRequest(origin, { dispatcher });
  server.close();
  await t.rejects(undiciRequest(origin, { dispatcher }), { code: "ECONNREFUSED" });
  const [code] = await Promise.all([errorCode(watch.body), dispatcher.destroy()]);
  t.equal(code, "UND_ERR_DESTROYED");
});

contract("fastify serves HTTP/2, HTTP/1.1 and upgrades on one port", async (t, network) => {
  const server = network.createSecureHttp2Server({ ...mutualTls, allowHTTP1: true });
  const app = fastify({ serverFactory: (handler) => (server as unknown as Server).on("request", handler) });
  app.get("/", (request) => `${request.raw.httpVersion} ${peerOf(request.raw.socket)}`);
  server.on("upgrade", (_request, socket: Socket) =>
    socket.end("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\nupgraded"),
  );
  await app.listen({ host: "127.0.0.1", port: 0 });
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  t.equal(await text(network.connectHttp2(url, clientTls).request()), "2.0 client@127.0.0.1");
  t.equal(await text(await next(network.request(url, clientTls).end(), "response")), "1.1 client@127.0.0.1");
  const pool = new Pool(url, network.dispatcherOptions({ connect: clientTls, allowH2: false }));
  t.equal(await text((await pool.upgrade({ path: "/", protocol: "x" })).socket), "upgraded");
  await app.close();
});
