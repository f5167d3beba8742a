// Members that are 50 ms apart in each direction keep their leader, idle and under load. MINUTES sets the duration.
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { seededRng, utf8 } from "@triarch/base";
import { silentLogger } from "@triarch/telemetry";
import { freePorts, waitFor } from "@triarch/test-support";
import { startStore } from "./start-store.ts";

const durationMs = 60_000 * Number(process.env["MINUTES"] ?? 2);
const latencyMs = 50;
const jitterMs = 20;
/** A follower is least patient after a calm period, so the load comes in bursts. */
const calmMs = 10_000;
const rng = seededRng(1);

t.setTimeout(durationMs + 60_000);

/** Forwards bytes late, and in their order. */
function forwardLate(from: Socket, to: Socket): void {
  let sent = Promise.resolve();
  const later = (send: () => void): void => {
    const due = delay(latencyMs + rng.int(jitterMs));
    sent = sent.then(() => due).then(send);
  };
  from.setNoDelay().on("error", () => undefined);
  from.on("data", (chunk) => later(() => to.write(chunk))).on("close", () => later(() => to.destroy()));
}

async function slowLink(port: number, targetPort: number): Promise<Server> {
  const server = createServer((caller) => {
    const target = connect(targetPort, "127.0.0.1");
    forwardLate(caller, target);
    forwardLate(target, caller);
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return server;
}

t.test("no election", async (t) => {
  t.setTimeout(durationMs + 60_000);
  await using resources = new AsyncDisposableStack();
  const root = t.testdir({});
  const ports = await freePorts(6);
  const members = [0, 1, 2].map((i) => ({ name: `m${i + 1}`, peerUrls: [`http://127.0.0.1:${ports[i]}`] }));
  const stores = await Promise.all(
    members.map(async ({ name }, i) => {
      const [port = 0, ownPort = 0] = [ports[i], ports[3 + i]];
      resources.adopt(await slowLink(port, ownPort), (link) => void link.close());
      const store = await startStore({
        name,
        dataDir: join(root, name),
        clusterToken: "test",
        initialMembers: members,
        listenPeer: { host: "127.0.0.1", port: ownPort },
        logger: silentLogger,
        onFatal: (error) => t.fail(error.message),
      });
      return resources.adopt(store, () => store.close()).server;
    }),
  );
  await waitFor(async () => stores.every((server) => server.leaderId() !== 0n));
  const terms = async () => Promise.all(stores.map(async (server) => (await server.status()).raftTerm));
  await Promise.all(stores.map((server) => server.readBarrier()));
  const before = await terms();

  let fastestMs = Infinity;
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    await delay(calmMs);
    const writers = stores.flatMap((server) => Array.from({ length: 20 }, () => server));
    await Promise.all(
      writers.map(async (server, writer) => {
        for (let i = 0; i < 20; i++) {
          const startedMs = performance.now();
          await server.put({ key: utf8(`/k/${writer}`), value: new Uint8Array(4_096) });
          fastestMs = Math.min(fastestMs, performance.now() - startedMs);
        }
      }),
    );
  }
  t.ok(fastestMs >= 2 * latencyMs - 2, "every write crossed the slow links");
  t.strictSame(await terms(), before, "every member is in the same term");
});
