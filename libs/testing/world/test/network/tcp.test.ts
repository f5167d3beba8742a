import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { contract, errorCode, listen, next } from "./worlds.ts";

const host = "127.0.0.1";
const ignore = (): void => undefined;

contract("a half-closed connection carries the response", async (t, network) => {
  const server = network.createServer({ allowHalfOpen: true, pauseOnConnect: true }, ignore);
  const port = await listen(t, server, host);
  const client = network.connect({ host, port }).end("ping");
  const accepted = await next<Socket>(server, "connection");
  accepted.pipe(accepted);
  t.match(accepted, { localPort: port, remoteAddress: host, remotePort: client.localPort });
  t.equal(await text(client), "ping");
  t.match(client, { bytesRead: 4, bytesWritten: 4 });
});

contract("listening and connecting fail with Node's codes", async (t, network) => {
  const server = network.createServer({}, ignore);
  const port = await listen(t, server);
  t.equal(await errorCode(network.createServer({}, ignore).listen(port, host)), "EADDRINUSE");
  await once(server.close(), "close");
  t.notOk(server.listening);
  t.match(await next(network.connect({ host, port }), "error"), { message: `connect ECONNREFUSED ${host}:${port}` });
  t.equal(await errorCode(network.connect({ host, port, signal: AbortSignal.abort() })), "ABORT_ERR");
  const shared = [1, 2].map(() => network.createServer({}, ignore).listen({ host, port, reusePort: true }));
  await Promise.all(shared.map((listener) => once(listener, "listening")));
  for (const listener of shared) listener.close();
});

contract("a reset is ECONNRESET, and a write to a closed peer is EPIPE", async (t, network) => {
  const resetting = network.createServer({}, (socket) => socket.once("data", () => socket.resetAndDestroy()));
  const client = network.connect({ host, port: await listen(t, resetting) });
  client.write("x");
  t.equal(await errorCode(client), "ECONNRESET");

  const closing = network.createServer({}, (socket) => socket.destroy());
  const writer = network.connect({ host, port: await listen(t, closing), allowHalfOpen: true });
  await once(writer, "end");
  writer.setTimeout(5).on("timeout", () => writer.write("x"));
  t.equal(await errorCode(writer), "EPIPE");
});

contract("a reader that pauses holds back the writer", async (t, network) => {
  const server = network.createServer({ pauseOnConnect: true }, ignore);
  const client = network.connect({ host, port: await listen(t, server) }).end(Buffer.alloc(32 << 20));
  const accepted = await next<Socket>(server, "connection");
  await once(client.setTimeout(20), "timeout");
  t.notOk(client.writableFinished);
  t.equal((await buffer(accepted)).length, 32 << 20);
});

contract("Unix sockets", async (t, network) => {
  const folder = mkdtempSync(join(tmpdir(), "network-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "socket");
  t.equal(await errorCode(network.connect({ path })), "ENOENT");
  const server = network.createHttpServer({}, (_request, response) => response.end("local"));
  await once(server.listen(path), "listening");
  t.equal(server.address(), path);
  const request = network.request("http://localhost/", { socketPath: path, agent: false }).end();
  t.equal(await text(await next(request, "response")), "local");
  await once(server.close(), "close");
  t.equal(await errorCode(network.connect({ path })), "ENOENT");
});
