import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { dayMs } from "@triarch/pki";
import tap, { type Test } from "tap";
import { Pool } from "undici";
import { clientTls, serverTls } from "./credentials.ts";
import { errorCode, listen, next, simulated, World, type Process } from "./worlds.ts";

const target = { host: "10.0.0.1", port: 80 };
const ignore = (): void => undefined;

async function echoPair(t: Test, world: World): Promise<{ server: Process; client: Process; socket: Socket }> {
  const [server, client] = [world.machine("10.0.0.1"), world.machine("10.0.0.2")];
  await listen(
    t,
    server.network.createServer({}, (socket) => socket.on("error", ignore).pipe(socket)),
    "0.0.0.0",
    80,
  );
  const socket = client.network.connect(target).setEncoding("utf8");
  await world.sleep(10);
  return { server, client, socket };
}

simulated("data survives a partition, and a long partition times out", async (t, world) => {
  const { server, socket } = await echoPair(t, world);
  server.stack.setLink(false);
  socket.write("a");
  await world.sleep(5_000);
  socket.write("b");
  server.stack.setLink(true);
  t.equal(await next(socket, "data"), "ab");
  t.equal(Math.round(world.nowMs / 100), 62, "the retransmissions back off");
  server.stack.setLink(false);
  socket.write("c");
  t.equal(await errorCode(socket), "ETIMEDOUT");
  t.equal(Math.round(world.nowMs / 60_000), 16);
});

simulated("addresses that cannot be reached or bound", async (t, world) => {
  const { network } = world.machine("10.0.0.2");
  t.equal(await errorCode(network.connect(target)), "EHOSTUNREACH");
  t.equal(await errorCode(network.connect({ host: "10.0.1.1", port: 80 })), "ETIMEDOUT");
  t.equal(await errorCode(network.connect({ host: "api.test", port: 80 })), "ENOTFOUND");
  t.equal(await errorCode(network.createServer({}, ignore).listen(target)), "EADDRNOTAVAIL");
});

simulated("a power cut is silent until a probe or a write", async (t, world) => {
  const { server, client, socket } = await echoPair(t, world);
  const probing = client.network.connect({ ...target, keepAlive: true, keepAliveInitialDelay: 15_000 });
  await world.sleep(10);
  server.stack.powerOff();
  server.task.end();
  t.equal(await errorCode(probing), "ETIMEDOUT");
  t.equal(Math.round(world.nowMs / 1_000), 25);
  server.stack.powerOn();
  socket.write("a");
  t.equal(await errorCode(socket), "ECONNRESET");
  t.equal(await errorCode(client.network.connect(target)), "ECONNREFUSED");
});

simulated("the kernel accepts connections and data for a frozen task", async (t, world) => {
  const { server, client } = await echoPair(t, world);
  server.task.freeze();
  const socket = client.network.connect(target).end("kept");
  await once(socket, "connect");
  await world.sleep(60_000);
  t.equal(socket.bytesRead, 0);
  server.task.thaw();
  t.equal(await text(socket), "kept");
});

simulated("an ended task closes its connections, hears nothing, and becomes garbage", async (t, world) => {
  const [machine, client] = [world.machine("10.0.0.1"), world.machine("10.0.0.2")];
  const heard: string[] = [];
  const start = async (): Promise<WeakRef<Process["task"]>> => {
    const { task, network } = world.process(machine.stack);
    const server = network.createSecureHttp2Server({ ...serverTls, allowHTTP1: true });
    server.on("request", (_request, response) => response.on("close", () => heard.push("close")).write("x"));
    await once(server.listen(443), "listening");
    network
      .request("https://10.0.0.1", clientTls, ignore)
      .on("error", () => heard.push("error"))
      .end();
    network
      .connectHttp2("https://10.0.0.1", clientTls)
      .request()
      .on("close", () => heard.push("close"));
    return new WeakRef(task);
  };
  const task = await start();
  const session = client.network.connectHttp2("https://10.0.0.1", clientTls);
  session.request().resume();
  const response = await next<IncomingMessage>(client.network.request("https://10.0.0.1", clientTls).end(), "response");
  await world.sleep(10);
  task.deref()?.end();
  await Promise.all([errorCode(response), once(session, "close")]);
  t.equal(await errorCode(client.network.connect({ ...target, port: 443 })), "ECONNREFUSED");
  t.same(heard, []);
  setFlagsFromString("--expose-gc");
  for (let round = 0; round < 3; round++) {
    await world.sleep(200_000);
    (runInNewContext("gc") as () => void)();
  }
  t.ok(task.deref() === undefined);
});

simulated("a virtual IP moves with an announcement, or when the neighbour entry expires", async (t, world) => {
  const virtualIp = "10.0.0.100";
  const [first, second, client] = [world.machine("10.0.0.1"), world.machine("10.0.0.2"), world.machine("10.0.0.3")];
  for (const { network, stack } of [first, second]) {
    await listen(
      t,
      network.createServer({}, (socket) => socket.end(stack.address)),
      "0.0.0.0",
      80,
    );
  }
  const holder = (): Promise<string> => text(client.network.connect({ host: virtualIp, port: 80 }));
  first.stack.addAddress(virtualIp);
  t.equal(await holder(), "10.0.0.1");
  second.stack.addAddress(virtualIp);
  t.equal(await holder(), "10.0.0.1");
  second.stack.announce(virtualIp);
  await world.sleep(1);
  t.equal(await holder(), "10.0.0.2");
  second.stack.removeAddress(virtualIp);
  t.equal(await holder(), "10.0.0.1");
  t.ok(world.nowMs > 10_000);
});

simulated("each side uses its own clock", async (t, world) => {
  const { network } = world.machine("10.0.0.1", 5 * dayMs);
  await listen(
    t,
    network.createHttpsServer(serverTls, (_request, response) => response.end()),
    "10.0.0.1",
    443,
  );
  const get = (client: Process) => client.network.request("https://10.0.0.1", clientTls).end();
  t.equal(await errorCode(get(world.machine("10.0.0.2", 365 * dayMs))), "CERT_HAS_EXPIRED");
  t.equal(await errorCode(get(world.machine("10.0.0.3", -365 * dayMs))), "CERT_NOT_YET_VALID");
  const { headers } = await next<IncomingMessage>(get(world.machine("10.0.0.4")), "response");
  t.equal(Math.round((Date.parse(headers.date ?? "") - Date.now()) / dayMs), 5);
});

simulated("undici's timeouts run on simulated time", async (t, world) => {
  const { network } = world.machine("10.0.0.1");
  const server = network.createHttpServer({}, (request, response) => request.url === "/hang" || response.end());
  await listen(t, server, target.host, 80);
  const pool = new Pool("http://10.0.0.1", network.dispatcherOptions({ connect: { timeout: 1_000 } }));
  await t.rejects(pool.request({ method: "GET", path: "/hang" }), { code: "UND_ERR_HEADERS_TIMEOUT" });
  await (await pool.request({ method: "GET", path: "/" })).body.text();
  await world.sleep(100_000);
  t.equal(pool.stats.connected, 0);
  const unreachable = new Pool("http://10.0.0.9", network.dispatcherOptions({ connect: { timeout: 1_000 } }));
  await t.rejects(unreachable.request({ method: "GET", path: "/" }), { code: "UND_ERR_CONNECT_TIMEOUT" });
});

void tap.test("the same seed gives the same times", async (t) => {
  const timesOf = (seed: number): Promise<number[]> => {
    const world = new World(seed);
    const server = world.machine("10.0.0.1").network.createSecureHttp2Server({ ...serverTls, allowHTTP1: true });
    server.on("request", (_request, response) => response.end("x".repeat(100_000))).listen(443);
    const { network } = world.machine("10.0.0.2");
    const pool = new Pool("https://10.0.0.1", network.dispatcherOptions({ connect: clientTls }));
    const session = network.connectHttp2("https://10.0.0.1", clientTls);
    const viaPool = async (): Promise<string> => (await pool.request({ method: "GET", path: "/" })).body.text();
    const bodies = [1, 2, 3].flatMap(() => [viaPool(), text(session.request())]);
    return world.run(Promise.all(bodies.map((body) => body.then(() => world.nowMs))));
  };
  const times = await timesOf(7);
  t.same(await timesOf(7), times);
  t.notSame(await timesOf(8), times);
});

for (const direction of ["in", "out"] as const) {
  simulated(`a filtered port is silent, also for open connections: ${direction}`, async (t, world) => {
    const { server, client, socket } = await echoPair(t, world);
    const filtered = (direction === "in" ? server : client).stack.filteredPorts[direction].add(target.port);
    socket.write("a");
    t.equal(await errorCode(client.network.connect({ ...target, port: 81 })), "ECONNREFUSED");
    t.equal(await errorCode(client.network.connect(target)), "ETIMEDOUT");
    t.equal(socket.bytesRead, 0);
    filtered.clear();
    t.equal(await next(socket, "data"), "a");
  });
}

simulated("a slow link delays both directions", async (t, world) => {
  const { server, socket } = await echoPair(t, world);
  server.stack.delayMs = 1_250;
  socket.write("a");
  t.equal(await next(socket, "data"), "a");
  t.equal(Math.round(world.nowMs / 100), 25);
});
