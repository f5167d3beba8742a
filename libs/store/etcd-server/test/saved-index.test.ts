import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { utf8, utf8Text } from "@triarch/base";
import { encodeRevisionKey } from "@triarch/mvcc";
import { systemPlatform as platform } from "@triarch/platform";
import { openLevelStore } from "@triarch/store-level";
import { silentLogger } from "@triarch/telemetry";
import { waitFor } from "@triarch/test-support";
import { restoreMember, type EtcdServer } from "../src/index.ts";
import { unsavedBytesMin as unsavedBytesDefault } from "../src/saved-index/index-saver.ts";
import { LocalCluster } from "./local-cluster.ts";

t.setTimeout(90_000);

const everything = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };
const largeKeys = 17;
const value = new Uint8Array(4 * 1024);
const unsavedBytesMin = (largeKeys - 1) * value.length;
const small = { unsavedBytesMin, sweepIntervalMs: 20 };
const startAlone = (t: Test): Promise<LocalCluster> => LocalCluster.start(t, 1, { ...small, timing: { tickMs: 10 } });

const fileOf = (cluster: LocalCluster, name = "m1"): string => join(cluster.dir(name), "member/db/key-index");

/** Writes enough for a saved index, and waits for every member's. */
async function fill(cluster: LocalCluster, names = ["m1"]): Promise<EtcdServer> {
  const { server } = await cluster.leader();
  for (let i = 0; i < largeKeys; i++) await server.put({ key: utf8(`/large/${i}`), value });
  await waitFor(async () => names.every((name) => existsSync(fileOf(cluster, name))));
  return server;
}

/** @returns whether the start used a saved index */
async function start(cluster: LocalCluster, name = "m1"): Promise<boolean> {
  let usesIndex = false;
  const info = (...args: unknown[]): void => void (usesIndex ||= args.includes("loaded the saved key index"));
  await cluster.startMember(name, { logger: { ...silentLogger, info } });
  await cluster.leader();
  return usesIndex;
}

async function stateOf(server: EtcdServer) {
  const { kvs } = await server.range({ ...everything, keysOnly: true });
  const keys = kvs.map((kv) => `${utf8Text(kv.key)} ${kv.createRevision} ${kv.modRevision} ${kv.version}`);
  return { keys, hash: (await server.hashKv({ revision: 0 })).hash, size: (await server.status()).dbSizeInUse };
}

async function saveSnapshot(server: EtcdServer): Promise<void> {
  for await (const chunk of (await server.snapshot()).chunks) void chunk;
}

async function loseRow(cluster: LocalCluster, name: string, revision: number): Promise<void> {
  const level = await openLevelStore({ directory: join(cluster.dir(name), "member/db") }, { platform });
  await level.write([{ bucket: "key", key: encodeRevisionKey(revision, 0), value: undefined }]);
  await level.close();
}

t.test("a start from the saved index has the same keys, history and leases", async (t) => {
  const cluster = await startAlone(t);
  const first = (await cluster.leader()).server;
  const { id } = await first.leaseGrant({ id: 0n, ttl: 600 });
  for (const key of ["/leased", "/released"]) await first.put({ key: utf8(key), lease: id });
  t.notOk(existsSync(fileOf(cluster)), "a small store has none");
  await fill(cluster);
  await first.put({ key: utf8("/released") });
  await first.deleteRange({ key: utf8("/large/0") });
  const before = await stateOf(first);
  await cluster.stop("m1");

  t.ok(await start(cluster));
  const { server } = cluster.member("m1");
  t.strictSame(await stateOf(server), before);
  await saveSnapshot(server);
  await server.leaseRevoke({ id });
  const left = (await stateOf(server)).keys.filter((key) => !key.startsWith("/large"));
  t.match(left.join(), /^\/released \d+ \d+ 2$/);
  await cluster.close();
});

t.test("by default, a store and a restore of 16 MiB save an index", async (t) => {
  const cluster = await LocalCluster.start(t, 1, { timing: { tickMs: 10 } });
  const { server } = await cluster.leader();
  const large = new Uint8Array(unsavedBytesDefault / (largeKeys - 1));
  for (let i = 0; i < largeKeys; i++) await server.put({ key: utf8(`/large/${i}`), value: large });
  await waitFor(async () => existsSync(fileOf(cluster)));
  const file = join(cluster.dir("m1"), "../snapshot.db");
  await writeFile(file, (await server.snapshot()).chunks);
  await cluster.stop("m1");
  t.ok(await start(cluster));
  await cluster.close();

  const members = [{ name: "restored", peerUrls: ["http://127.0.0.1:0"] }];
  await restoreMember(platform, { file, dataDir: cluster.dir("restored"), members, clusterToken: "restored" });
  t.ok(existsSync(fileOf(cluster, "restored")));
});

t.test("a file that is damaged, cut, older than a compaction or newer than the database is ignored", async (t) => {
  const cluster = await startAlone(t);
  const server = await fill(cluster);
  const old = readFileSync(fileOf(cluster));
  await server.deleteRange({ key: utf8("/large/0") });
  const revision = (await server.put({ key: utf8("/last"), value })).header?.revision ?? 0;
  await server.compact({ revision, physical: true });
  await waitFor(async () => !readFileSync(fileOf(cluster)).equals(old));
  const before = await stateOf(server);
  const current = readFileSync(fileOf(cluster));
  const flipped = Buffer.from(current);
  flipped.writeUInt8(flipped.readUInt8(40) ^ 1, 40);
  const files = { current, flipped, cut: current.subarray(0, -9), empty: Buffer.alloc(0), old };
  for (const [name, bytes] of Object.entries(files)) {
    await cluster.stop("m1");
    writeFileSync(fileOf(cluster), bytes);
    t.equal(await start(cluster), name === "current", name);
    t.strictSame(await stateOf(cluster.member("m1").server), before);
  }
  await waitFor(async () => !readFileSync(fileOf(cluster)).equals(old));

  await t.test("a database that has not applied as much", async (t) => {
    const behind = await startAlone(t);
    await behind.leader();
    await behind.stop("m1");
    writeFileSync(fileOf(behind), old);
    t.notOk(await start(behind));
    t.strictSame((await stateOf(behind.member("m1").server)).keys, []);
    await behind.close();
  });
  await cluster.close();
});

t.test("a single member that has lost a row saves no snapshot, stops, and then reads all rows", async (t) => {
  const cluster = await startAlone(t);
  await fill(cluster);
  await cluster.stop("m1");
  await loseRow(cluster, "m1", 5);
  t.ok(await start(cluster));
  await t.rejects(saveSnapshot(cluster.member("m1").server), /it has \d+ rows/);
  t.match(await cluster.died("m1"), /it has \d+ rows of \d+ bytes up to revision \d+, and had/);
  t.notOk(existsSync(fileOf(cluster)));
  await t.rejects(start(cluster), /is damaged, and a lone member has no peer/);
  await cluster.close();
});

t.test("a follower finds a lost row by itself, and takes a peer's data", async (t) => {
  const cluster = await LocalCluster.start(t, 3, small);
  await fill(cluster, ["m1", "m2", "m3"]);
  const [victim = ""] = await cluster.followers();
  await cluster.stop(victim);
  await loseRow(cluster, victim, 5);
  t.ok(await start(cluster, victim));
  t.match(await cluster.died(victim), /it has \d+ rows/);
  t.notOk(await start(cluster, victim));
  const { server } = cluster.member(victim);
  await waitFor(() => server.readBarrier().then(Boolean, () => false));
  t.strictSame(await stateOf(server), await stateOf((await cluster.leader()).server));
  await waitFor(async () => existsSync(fileOf(cluster, victim)));
  await cluster.close();
});

t.test("a restore saves the index of what it has written", async (t) => {
  const cluster = await startAlone(t);
  const server = await fill(cluster);
  const { id } = await server.leaseGrant({ id: 0n, ttl: 600 });
  for (const key of ["/omitted/é", "/replaced", "/leased", "/leased"]) await server.put({ key: utf8(key), lease: id });
  await server.deleteRange({ key: utf8("/large/0") });
  const file = join(cluster.dir("m1"), "../snapshot.db");
  await writeFile(file, (await server.snapshot()).chunks);
  const members = (await server.memberList({ linearizable: true })).members.map(({ name, peerUrls }) => ({
    name,
    peerUrls,
  }));
  const review = {
    visit: () => undefined,
    finish: () => new Set(["/omitted/é"]),
    replacements: () => new Map([["/replaced", utf8("new")]]),
  };
  const cases = [
    { options: { review }, left: ["/replaced"] },
    { options: { bumpRevision: 0 }, left: [] },
  ];
  for (const { options, left } of cases) {
    const states = [];
    for (const keepsIndex of [true, false]) {
      await cluster.stop("m1");
      rmSync(cluster.dir("m1"), { recursive: true });
      await restoreMember(platform, {
        file,
        dataDir: cluster.dir("m1"),
        members,
        clusterToken: "test",
        unsavedBytesMin,
        ...options,
      });
      if (!keepsIndex) rmSync(fileOf(cluster));
      t.equal(await start(cluster), keepsIndex);
      const restored = cluster.member("m1").server;
      states.push(await stateOf(restored));
      await saveSnapshot(restored);
      await restored.leaseRevoke({ id });
      const keys = (await stateOf(restored)).keys.map((key) => key.split(" ")[0] ?? "");
      t.strictSame(
        keys.filter((key) => !key.startsWith("/large")),
        left,
      );
    }
    t.strictSame(states[0], states[1]);
    t.equal(
      states[0]?.keys.some((key) => key.startsWith("/omitted")),
      options.review === undefined,
    );
  }
  await cluster.close();
});
