import { connect, type Socket } from "node:net";
import { once } from "node:events";
import { createCa, issueCertificate } from "@triarch/pki";
import t, { type Test } from "tap";
import { transportLimits } from "../src/limits.ts";
import { frame, frameTypes } from "../src/transport/frames.ts";
import { encodeHello } from "../src/transport/handshake.ts";
import { isOverdue, overBudget } from "../src/transport/inbound-progress.ts";
import { TestCluster } from "./support.ts";

t.setTimeout(60_000);
t.jobs = 3;
const hello = { version: 1, clusterId: 0xc1n, memberId: 2n, to: 1n, kind: "control" } as const;

async function peerPort(t: Test, options: ConstructorParameters<typeof TestCluster>[2] = {}) {
  const cluster = new TestCluster(t, [1n], options);
  await cluster.start();
  const { peerAddress } = (await cluster.leader()).node;
  return (localAddress = "127.0.0.1"): Socket => {
    const socket = connect({ ...peerAddress, localAddress }).on("error", () => undefined);
    t.teardown(() => void socket.destroy());
    return socket.resume();
  };
}

/** Sends a byte every 200 ms after `start`. Resolves when the connection is closed. */
async function trickle(socket: Socket, start: readonly number[]): Promise<void> {
  socket.write(Uint8Array.from(start));
  const timer = setInterval(() => socket.write(Uint8Array.of(1)), 200);
  await new Promise((resolve) => socket.once("close", resolve));
  clearInterval(timer);
}

t.test("a hello that trickles in is cut off", async (t) => {
  const dial = await peerPort(t);
  await t.resolves(trickle(dial(), [0, 16, 0, 0, frameTypes.hello]));
});

t.test("a silent or trickling TLS handshake is cut off", async (t) => {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await createCa({ commonName: "peers", ...validity });
  const { certificatePem, keyPem } = await issueCertificate(ca, {
    commonName: "peer",
    usages: ["server"],
    ...validity,
  });
  const dial = await peerPort(t, { tls: { ca: ca.certificatePem, cert: certificatePem, key: keyPem } });
  await t.resolves(Promise.all([once(dial(), "close"), trickle(dial(), [22, 3, 1, 16, 0])]));
});

t.test("a source that fills the port does not keep a peer out", { skip: process.platform !== "linux" }, async (t) => {
  const dial = await peerPort(t);
  const greet = (socket: Socket): Promise<unknown> => {
    socket.write(frame(frameTypes.hello, encodeHello(hello)));
    return new Promise((resolve) =>
      socket.once("data", () => resolve("served")).once("close", () => resolve("closed")),
    );
  };
  await Promise.all(Array.from({ length: transportLimits.connectionsMax + 10 }, () => greet(dial("127.0.0.2"))));
  t.equal(await greet(dial()), "served");
});

t.test("slow frames, stalled snapshots and the memory budget", async (t) => {
  const nowMs = 100_000;
  const active = { hello, openedMs: 0, receivedMs: nowMs, partialBytes: 0, partialSinceMs: 0 };
  t.notOk(isOverdue(active, nowMs));
  t.ok(isOverdue({ ...active, partialBytes: 1 }, nowMs), "bytes arrive, but the frame does not end");
  const snapshot = { ...active, hello: { ...hello, kind: "snapshot" } } as const;
  t.notOk(isOverdue(snapshot, nowMs + transportLimits.snapshotStallMs));
  t.ok(isOverdue(snapshot, nowMs + transportLimits.snapshotStallMs + 1));
  const holding = (...mebibytes: number[]) => new Map(mebibytes.map((size) => [size, { partialBytes: size << 20 }]));
  t.equal(overBudget(holding(60, 63, 1)), undefined);
  t.equal(overBudget(holding(60, 63, 10)), 63);
});
