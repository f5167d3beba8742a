import t, { type Test } from "tap";
import { utf8 } from "@triarch/base";
import { silentLogger } from "@triarch/telemetry";
import { type EtcdServer, type RunningStore } from "../src/index.ts";
import { startStore } from "./start-store.ts";

// Deletes of many keys on a real member: later writes wait, reads do not, and a member that stops in the middle of one
// replays it.

t.setTimeout(60_000);
const keys = 20_000;
const everything = { key: utf8("/k/"), rangeEnd: utf8("/k0") };
const counted = { ...everything, countOnly: true, serializable: true };

async function open(t: Test, dataDir: string): Promise<RunningStore> {
  const running = await startStore({
    name: "m1",
    dataDir,
    clusterToken: "test",
    initialMembers: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }],
    listenPeer: { host: "127.0.0.1", port: 0 },
    timing: { tickMs: 10 },
    autoCompaction: { mode: "off" },
    logger: silentLogger,
    onFatal: (error) => t.fail("fatal", { error }),
  });
  await running.server.readBarrier();
  return running;
}

async function fill(server: EtcdServer, lease = 0n): Promise<void> {
  for (let from = 0; from < keys; from += 100) {
    const some = Array.from({ length: 100 }, (_, i) => utf8(`/k/${String(from + i).padStart(6, "0")}`));
    await server.txn({ success: some.map((key) => ({ requestPut: { key, value: key, lease } })) });
  }
}

t.test("readers see all or nothing, later writes are applied later, and no request waits long", async (t) => {
  const running = await open(t, t.testdir({}));
  t.teardown(() => running.close());
  const { server } = running;
  await server.leaseGrant({ id: 7n, ttl: 600 });
  const writes = {
    "a delete": () => server.deleteRange(everything),
    "a transaction": () => server.txn({ success: [{ requestDeleteRange: everything }] }),
    "a lease": () => server.leaseRevoke({ id: 7n }),
  };
  for (const [what, write] of Object.entries(writes)) {
    await fill(server, 7n);
    const before = server.header().revision;
    let done = false;
    const writing = write().finally(() => (done = true));
    const later = server.put({ key: utf8("/later"), value: utf8(what) });
    let seen = 0;
    for (; !done; seen++) {
      const { count, header } = await server.range(counted);
      if (![`${keys} at ${before}`, `0 at ${before + 1}`].includes(`${count} at ${header?.revision}`)) {
        if (header?.revision !== before + 2) t.fail(`${what}: ${count} keys at ${header?.revision}`);
      }
      await nextTurn();
    }
    t.ok(seen > 2, `${what}: read ${seen} times meanwhile`);
    t.equal((await writing).header?.revision, before + 1);
    t.equal((await later).header?.revision, before + 2);
    t.equal((await server.range(counted)).count, 0);
  }
});

t.test("a member that ends between two slices has all of it after its start", async (t) => {
  const dataDir = t.testdir({});
  const first = await open(t, dataDir);
  await fill(first.server);
  const { revision } = first.server.header();
  const { appliedIndex } = first.server.storeStatus();
  const writing = first.server.deleteRange(everything).catch((error: unknown) => error);
  // Raft has delivered the entry, so from here on it is in the log.
  while (first.server.storeStatus().appliedIndex === appliedIndex) await nextTurn();
  const closing = first.close();
  await Promise.all([closing, writing]);
  t.equal(first.server.header().revision, revision, "it has ended in the middle");
  const again = await open(t, dataDir);
  t.teardown(() => again.close());
  t.match(await again.server.range(counted), { count: 0, header: { revision: revision + 1 } });
});

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
