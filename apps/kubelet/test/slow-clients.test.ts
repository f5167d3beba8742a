// The kubelet's port closes connections that do not deliver a request in time.
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import t from "tap";
import { systemClock } from "@triarch/base";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import { createRegistry, silentLogger } from "@triarch/telemetry";
import { startKubeletServer } from "../src/server/kubelet-server.ts";
import { directRunner } from "../src/volumes/isolation/isolated-files.ts";

const host = "127.0.0.1";
const validity = { nowMs: Date.now(), validityDays: 1 };
const ca = await createCa({ commonName: "test", ...validity });
const pair = await issueCertificate(ca, { commonName: "node", usages: ["server"], ...validity });
const server = await startKubeletServer(systemPlatform, {
  isolatedFiles: directRunner(systemPlatform),
  host,
  port: 0,
  cert: pair.certificatePem,
  key: pair.keyPem,
  clientCa: ca.certificatePem,
  nodeName: "node",
  auth: async () => ({ allowed: false, code: 401, message: "Unauthorized" }),
  pods: { find: () => undefined, pods: () => [] },
  usage: () => undefined,
  registry: createRegistry("kubelet"),
  runtime: createHollowRuntime({ clock: systemClock, nodeName: "node" }),
  logger: silentLogger,
  receiveTimeoutMs: 500,
});
t.teardown(() => server.close());

const address = { host, port: server.port, allowHalfOpen: true };
const secure = (): Socket => connectTls({ ...address, rejectUnauthorized: false });

/** Sends `start`, then a byte at intervals, and never closes its side. Resolves when the server has closed. */
async function trickle(socket: Socket, start: string | Buffer): Promise<void> {
  socket.on("error", () => undefined).write(start);
  const timer = setInterval(() => socket.write("a"), 50);
  await new Promise((resolve) => socket.resume().once("close", resolve));
  clearInterval(timer);
}

const silence = (socket: Socket) =>
  new Promise((resolve) => socket.on("error", resolve).on("end", resolve).resume()).then(() => void socket.destroy());

const clients = {
  "no handshake": () => silence(connect(address)),
  "a slow handshake": () => trickle(connect(address), Buffer.from([0x16, 3, 1, 0x20, 0])),
  "no request": () => silence(secure()),
  "a slow head": () => trickle(secure(), "GET /pods HTTP/1.1\r\nHost: n\r\nX: "),
  "a slow body": () => trickle(secure(), "POST /pods HTTP/1.1\r\nHost: n\r\nContent-Length: 100000\r\n\r\n"),
  "a rejected upgrade": () =>
    trickle(secure(), "GET /exec HTTP/1.1\r\nHost: n\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n"),
};
t.jobs = 6;
for (const [name, client] of Object.entries(clients)) {
  t.test(name, { timeout: 20_000 }, (t) => t.resolves(client(), "the server closes the connection"));
}
