import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { randomBytes } from "node:crypto";
import t from "tap";
import { utf8 } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { openLevelStore } from "@triarch/store-level";
import { waitFor } from "@triarch/test-support";
import { LocalCluster } from "./local-cluster.ts";

t.setTimeout(60_000);

const everyAlarm = { action: 0, memberId: 0n, alarm: 0 };
const everything = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1), serializable: true };

type Tap = Pick<typeof t, "equal">;

/** Writes random bytes, which do not compress and so appear verbatim in the files. */
async function fill(cluster: LocalCluster, count: number, prefix: string): Promise<void> {
  const { server } = await cluster.leader();
  await Promise.all(
    Array.from({ length: count }, (_, i) => server.put({ key: utf8(`/${prefix}/${i}`), value: randomBytes(2000) })),
  );
}

async function alike(t: Tap, cluster: LocalCluster): Promise<void> {
  const hashes = await Promise.all(
    cluster.running.map(async ({ server }) => {
      await server.readBarrier();
      return (await server.hashKv({ revision: 0 })).hash;
    }),
  );
  t.equal(new Set(hashes).size, 1, `all ${hashes.length} members hold the same`);
}

t.test("a member whose data differ is detected, stops serving, and rejoins with a peer's data", async (t) => {
  const cluster = await LocalCluster.start(t, 3, { hashCheckIntervalMs: 50 });
  await fill(cluster, 300, "k");
  const victim = (await cluster.followers())[0] ?? "";
  await cluster.stop(victim);
  // Change one value and keep its checksum valid, so that only a hash comparison can detect it.
  const level = await openLevelStore({ directory: join(cluster.dir(victim), "member/db") }, { platform });
  for await (const rows of level.rows("key")) {
    const row = rows[5];
    if (row === undefined) break;
    const value = row.value.slice();
    value.set([(value.at(-1) ?? 0) ^ 1], value.length - 1);
    await level.write([{ bucket: "key", key: row.key.slice(), value }]);
    break;
  }
  await level.close();
  await cluster.startMember(victim);
  t.match(await cluster.died(victim), /differ from the majority's/);
  t.ok(existsSync(join(cluster.dir(victim), "member/reseed.json")));
  const leader = (await cluster.leader()).server;
  const { alarms } = await leader.alarm(everyAlarm);
  t.strictSame(alarms, [{ memberId: cluster.idOf(victim), alarm: 2 }]);
  await leader.put({ key: utf8("/while/away"), value: utf8("1") });

  const { server } = await cluster.startMember(victim);
  t.ok(existsSync(join(cluster.dir(victim), "member/db.damaged")), "what it had is kept");
  await t.rejects(
    server.range(everything),
    { message: "etcdserver: corrupt cluster" },
    "not trusted before it is compared",
  );
  await waitFor(() => server.readBarrier().then(Boolean, () => false));
  t.strictSame((await leader.alarm(everyAlarm)).alarms, []);
  t.equal((await server.range({ ...everything, countOnly: true })).count, 301);
  await alike(t, cluster);
  await cluster.close();
});

t.test("flipped bytes in a stopped member's files: it takes another member's state under its own id", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  await fill(cluster, 300, "k");
  const victim = (await cluster.followers())[0] ?? "";
  const id = cluster.idOf(victim);
  await cluster.member(victim).server.hash(); // flushes everything to LevelDB
  await cluster.member(victim).server.defragment();
  const directory = join(cluster.dir(victim), "member/db");
  await waitFor(async () => readdirSync(directory).some((name) => name.endsWith(".ldb")));
  await cluster.stop(victim);
  for (const name of readdirSync(directory).filter((file) => file.endsWith(".ldb"))) {
    const file = join(directory, name);
    const bytes = readFileSync(file);
    for (let at = 5_000; at < bytes.length - 5_000; at += 50_000) bytes.writeUInt8(bytes.readUInt8(at) ^ 0x40, at);
    writeFileSync(file, bytes);
  }
  await cluster.startMember(victim);
  t.equal(cluster.idOf(victim), id);
  t.ok(existsSync(join(cluster.dir(victim), "member/db.damaged")));
  await alike(t, cluster);
  await cluster.stop(victim);
  await cluster.startMember(victim);
  t.notOk(existsSync(join(cluster.dir(victim), "member/db.damaged")), "a sound start needs it no longer");
  await alike(t, cluster);
  await cluster.close();
});

t.test("flipped bytes in a running member's files: it exits, and the next start repairs them", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  await fill(cluster, 300, "k");
  const victim = (await cluster.followers())[0] ?? "";
  const { server } = cluster.member(victim);
  await server.readBarrier();
  const directory = join(cluster.dir(victim), "member/db");
  const tables = (): string[] => readdirSync(directory).filter((name) => name.endsWith(".ldb"));
  await server.hash(); // flushes everything to LevelDB
  await server.defragment();
  await waitFor(async () => tables().length > 0);
  await waitFor(async () => {
    // Repeat this, because LevelDB's own compaction may still be running.
    for (const name of tables()) {
      const file = join(directory, name);
      const bytes = readFileSync(file);
      for (let at = 2_000; at < bytes.length - 5_000; at += 4_000) bytes.write("damaged", at, "latin1");
      writeFileSync(file, bytes, { flag: "r+" }); // in place: LevelDB has it mapped
    }
    return server.range(everything).then(
      () => false,
      (error: unknown) => {
        t.match(error, /checksum|damaged|corrupt/i);
        return true;
      },
    );
  });
  t.match(await cluster.died(victim), /checksum|damaged|corrupt/i);
  const other = (await cluster.leader()).server;
  await other.put({ key: utf8("/while/away"), value: utf8("1") });
  await cluster.startMember(victim);
  await alike(t, cluster);
  t.equal((await cluster.member(victim).server.range({ ...everything, countOnly: true })).count, 301);
  await cluster.close();
});

t.test("a lost database is reseeded from a peer, but not without a log", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  await fill(cluster, 100, "k");
  const victim = (await cluster.followers())[0] ?? "";
  await cluster.stop(victim);
  rmSync(join(cluster.dir(victim), "member/db"), { recursive: true });
  await cluster.startMember(victim);
  await alike(t, cluster);
  await cluster.stop(victim);
  rmSync(join(cluster.dir(victim), "member/wal"), { recursive: true });
  await t.rejects(cluster.startMember(victim), /vote is forgotten/);
  await cluster.close();
});

t.test("if no hash has a quorum, the cluster stops, as in etcd, until an operator intervenes", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  const { server } = await cluster.leader();
  await server.alarm({ action: 1, memberId: 0n, alarm: 2 });
  const corrupt = { message: "etcdserver: corrupt cluster" };
  await t.rejects(server.put({ key: utf8("/a"), value: utf8("1") }), corrupt);
  await t.rejects(server.range(everything), corrupt);
  await server.alarm({ action: 2, memberId: 0n, alarm: 2 });
  await server.put({ key: utf8("/a"), value: utf8("1") });
  await cluster.close();
});

t.test("a member that was started alone takes its snapshot from the known members", async (t) => {
  const cluster = await LocalCluster.start(t, 3);
  const { server } = await cluster.leader();
  await server.put({ key: utf8("a"), value: utf8("1") });
  const { members } = await server.memberList({ linearizable: true });
  const [name = ""] = await cluster.followers();
  const { clusterId, memberId } = cluster.member(name);
  await cluster.stop(name);
  rmSync(join(cluster.dir(name), "member/db"), { recursive: true });
  const urls = new Map(members.map(({ id, peerUrls: [url = ""] }) => [id, url]));
  const alone = { clusterId, initialMembers: [{ name, id: memberId, peerUrls: [urls.get(memberId) ?? ""] }] };
  await t.rejects(cluster.startMember(name, alone), /a lone member has no peer/);
  const restarted = await cluster.startMember(name, { ...alone, knownMembers: () => urls });
  t.equal((await restarted.server.range({ key: utf8("a") })).count, 1);
});
