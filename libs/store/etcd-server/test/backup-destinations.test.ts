// What a member reports as restorable follows the files in its directory and its bucket.
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  ArchiveReader,
  backupKeyPrefix,
  backupKeys,
  type BackupLimits,
  type BackupPolicy,
  backupRecordsOf,
  Catalog,
  directoryArchive,
  encodeRecord,
  generateAgeKey,
  listDirectory,
} from "@triarch/backups";
import { prefixEnd, utf8, utf8Text } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import { inlineTransfers } from "./inline-transfers.ts";
import { LocalCluster } from "./local-cluster.ts";
import { startBucket } from "./memory-bucket.ts";
import { resultFrom, setSchedule, wallClockOf } from "./scheduled-snapshots.ts";

const timeout = 110_000;
t.setTimeout(timeout);
t.jobs = 6;

/** One member with the files of a supervisor. */
async function startServer(t: Test, limits: Partial<BackupLimits> = {}) {
  const root = t.testdirName;
  const [pki, keyFile, directory] = [join(root, "pki"), join(root, "key"), join(root, "disk/backups")];
  const installation = {
    clusterId: "abcdef",
    isServer: true,
    directory: join(root, "snapshots"),
    bundleFile: join(root, "bundle.json"),
  };
  const backupLimits = {
    tickMs: 100,
    cutIntervalMs: 0,
    directoryAuditMs: 0,
    bucketAuditMs: 300,
    extraSnapshotPauseMs: 0,
    ...limits,
  };
  const clock = new FakeClock(Date.UTC(2026, 10, 21));
  const cluster = await LocalCluster.start(t, 1, {
    installation,
    backupLimits,
    backupPlatform: inlineTransfers,
    timing: { tickMs: 10 },
    clock: wallClockOf(clock),
  });
  const { server, name } = await cluster.leader();
  const { content, recipient } = await generateAgeKey();
  mkdirSync(join(pki, "ledger.d"), { recursive: true });
  writeFileSync(keyFile, content);
  writeFileSync(join(pki, "keyring.json"), JSON.stringify({ recovery: { recipient, isExported: true } }));
  writeFileSync(
    installation.bundleFile,
    JSON.stringify({ manifest: {}, files: { "pki/keyring.json": join(pki, "keyring.json") } }),
  );
  const bucket = await startBucket(root);
  const key = utf8(backupKeyPrefix);
  const records = async () => backupRecordsOf((await server.range({ key, rangeEnd: prefixEnd(key) })).kvs);
  const destination = async (location: string) =>
    (await records()).destinations.find((found) => found.location === location);
  const catalog = async () => new Catalog(await listDirectory(directory, { platform: systemPlatform }));
  const put = async (key: string, value: object) =>
    (await server.put({ key: utf8(key), value: encodeRecord(value) })).header!.revision;
  const reaches = (files: Catalog, revision: number) => (files.windows().at(-1)?.to.revision ?? 0) >= revision;
  return {
    name,
    root,
    pki,
    keyFile,
    directory,
    bucket,
    clock,
    records,
    destination,
    catalog,
    put,
    reaches,
    restorable: (location: string) =>
      waitFor(async () => {
        const found = await destination(location);
        return found?.restorableFromMs !== undefined && found.error === undefined;
      }),
    archived: async () => {
      const revision = await put("/k", {});
      await waitFor(async () => reaches(await catalog(), revision));
      return revision;
    },
    propose: async (change: Partial<BackupPolicy> = {}, namesDirectory = false) => {
      const policy = { intervalMs: 3_600_000, directory, keepCount: 5, continuous: true, ...change };
      await put(backupKeys.proposal, {
        id: randomUUID(),
        policy,
        namesDirectory,
        basedOn: (await records()).policyRevision,
      });
      await waitFor(async () => (await records()).proposal?.outcome !== undefined);
      return (await records()).proposal;
    },
    nextSnapshot: async () => {
      clock.stepWallClock(3_600_000);
      await resultFrom(server, clock.nowMs());
    },
    [Symbol.asyncDispose]: async () => {
      await cluster.close();
      await bucket[Symbol.asyncDispose]();
    },
  };
}

t.test("a lost segment or snapshot is reported as a gap, and a new chain starts", { timeout }, async (t) => {
  await using server = await startServer(t);
  const { directory, catalog, records } = server;
  await server.propose();
  await server.restorable(directory);
  const accidents = {
    "a deleted segment": (files: Catalog) => rmSync(join(directory, files.segments().at(-2)!.name)),
    "the newest segment": (files: Catalog) => rmSync(join(directory, files.segments().at(-1)!.name)),
    "a truncated segment": (files: Catalog) => truncateSync(join(directory, files.segments().at(-2)!.name), 10),
    "a deleted snapshot": (files: Catalog) => rmSync(join(directory, files.snapshots()[0]!.name)),
  };
  for (const [what, accident] of Object.entries(accidents)) {
    await server.archived();
    const revision = await server.archived();
    server.clock.stepWallClock(1_000);
    const nowMs = server.clock.nowMs();
    accident(await catalog());
    await waitFor(async () => (await server.destination(directory))?.restorableFromMs === nowMs);
    t.match((await records()).gap, { location: directory, member: server.name, untilMs: nowMs }, what);
    t.ok((await catalog()).snapshots()[0]!.revision >= revision, what);
  }
});

t.test(
  "a directory that goes away is reported and not created, and nothing is lost when it returns",
  { timeout },
  async (t) => {
    await using server = await startServer(t);
    const { directory, root } = server;
    t.match(await server.propose(), { outcome: "accepted", notes: [`created ${join(root, "disk")} on`] });
    await server.restorable(directory);
    renameSync(join(root, "disk"), join(root, "unmounted"));
    mkdirSync(join(root, "disk"));
    await server.put("/meanwhile", {});
    await waitFor(async () =>
      /does not exist; mount its disk/.test((await server.destination(directory))?.error ?? ""),
    );
    t.match(await server.propose({ keepCount: 9 }), { outcome: "rejected", reason: /does not exist/ });
    t.same(readdirSync(join(root, "disk")), []);
    renameSync(join(root, "unmounted"), join(root, "disk"));
    await server.archived();
    await server.restorable(directory);
    t.equal((await server.catalog()).windows().length, 1);
    t.equal((await server.records()).gap, undefined);

    await server.put(backupKeys.mount(server.name, directory), { mountPoint: directory });
    t.match(await server.propose(), { outcome: "rejected", reason: /is not mounted/ }, "a bare mount point");
    t.match(await server.propose({}, true), { outcome: "accepted" }, "unless the operator names it again");
  },
);

t.test("recovery files follow the ledger, in the directory and in the bucket", { timeout }, async (t) => {
  await using server = await startServer(t);
  const { directory, keyFile, bucket } = server;
  await server.propose({ s3: bucket.location, continuous: undefined });
  await server.restorable(directory);
  const newest = async () => (await server.catalog()).recoveryFiles()[0];
  const reader = new ArchiveReader(systemPlatform, {
    folder: directoryArchive(directory, { platform: systemPlatform }),
    catalog: new Catalog(),
    keyFile,
  });
  for (const id of ["a1", "a2", "a3", "a4"]) {
    const entry = { id, user: "carol", groups: [], issuedAtMs: 0, expiresAtMs: 2e12, issuerPin: "", revokedAtMs: 1 };
    writeFileSync(join(server.pki, `ledger.d/${id}.json`), JSON.stringify({ formatVersion: 1, entries: [entry] }));
    await waitFor(async () =>
      utf8Text((await reader.recoveryFile((await newest())!)).files.get("pki/ledger.json")!).includes(id),
    );
  }
  const last = (await newest())!;
  await waitFor(async () => bucket.sizes.has(last.name) && bucket.catalog().recoveryFiles().length <= 3);
  await waitFor(async () => (await server.catalog()).recoveryFiles().length === 3);
  t.match(await reader.recoveryFile(last), { policy: /"keepCount":5/, isHeld: false });
  bucket.sizes.delete(last.name);
  await waitFor(async () => bucket.sizes.has(last.name));
  rmSync(join(directory, "recovery"), { recursive: true });
  await waitFor(async () => (await newest()) !== undefined);

  const renamed = { ...last, name: last.name.replace(/-r\d+/, "-r999999") };
  renameSync(join(directory, (await newest())!.name), join(directory, renamed.name));
  await t.rejects(reader.recoveryFile(renamed), /another name/);
});

t.test("what the bucket loses is uploaded again, or else a new chain starts", { timeout }, async (t) => {
  await using server = await startServer(t);
  const { bucket, directory } = server;
  await server.propose({ s3: bucket.location });
  await server.restorable("s3://vault");
  await server.archived();
  const revision = await server.archived();
  const uploaded = () => waitFor(async () => server.reaches(bucket.catalog(), revision));
  await uploaded();
  const [base, segment] = [bucket.catalog().snapshots()[0]!.name, bucket.catalog().segments().at(-2)!.name];
  for (const name of [base, segment]) {
    bucket.sizes.delete(name);
    await uploaded();
    t.ok(bucket.sizes.has(name));
  }
  t.equal((await server.records()).gap, undefined);
  server.clock.stepWallClock(1_000);
  rmSync(join(directory, segment));
  bucket.sizes.delete(segment);
  await waitFor(async () => (await server.destination("s3://vault"))?.restorableFromMs === server.clock.nowMs());
  t.ok((await server.records()).gap);
  t.equal(bucket.catalog().windows().length, 2);
});

t.test("a cluster at work finds a loss in the bucket without the periodic listing", { timeout }, async (t) => {
  await using server = await startServer(t, { bucketAuditMs: 3_600_000, listingAgeMsMax: 0 });
  const { bucket } = server;
  await server.propose({ s3: bucket.location });
  await server.restorable("s3://vault");
  const base = bucket.catalog().snapshots()[0]!.name;
  bucket.sizes.delete(base);
  await waitFor(async () => (await server.archived()) > 0 && bucket.sizes.has(base));
  t.same([...new Set(bucket.listedPrefixes.filter((prefix) => !prefix.includes("triarch")))], [""]);
});

t.test(
  "versioned and locked buckets work, and one that rejects multipart uploads is rejected",
  { timeout },
  async (t) => {
    await using server = await startServer(t);
    const { bucket } = server;
    const policy = { s3: bucket.location, keepCount: 1 };
    bucket.mode.deniesMultipart = true;
    t.match(await server.propose(policy), { outcome: "rejected", reason: /cannot upload/ });
    bucket.mode.deniesMultipart = false;
    const unversioned = await server.propose(policy);
    t.match(unversioned, { outcome: "accepted" });
    t.notMatch(JSON.stringify(unversioned), /is versioned/, "a version id alone is no evidence");
    bucket.mode.isVersioned = true;
    t.match(await server.propose(policy), { outcome: "accepted", notes: [/versioned.*lifecycle rule/] });
    bucket.mode.isLocked = true;
    for (const time of ["first", "second"])
      t.match(await server.propose(policy), { outcome: "accepted", notes: [/denies deletions/] }, time);
    await server.restorable("s3://vault");
    await server.nextSnapshot();
    await waitFor(async () => (await server.destination("s3://vault"))?.deniesDeletion === true);
    const revision = await server.archived();
    await waitFor(async () => server.reaches(bucket.catalog(), revision));
    await server.restorable("s3://vault");
    t.equal((await server.records()).last?.error, undefined);
  },
);

t.test("nothing is pruned between a hold and the next policy", { timeout }, async (t) => {
  await using server = await startServer(t);
  const policy = { s3: server.bucket.location, keepCount: 1 };
  await server.propose(policy);
  await server.restorable("s3://vault");
  const first = (await server.catalog()).snapshots()[0]!.name;
  const isKept = () => [existsSync(join(server.directory, first)), server.bucket.sizes.has(first)];
  await server.put(backupKeys.hold, {});
  await server.nextSnapshot();
  t.same(isKept(), [true, true]);
  await server.propose(policy);
  await server.nextSnapshot();
  t.same(isKept(), [false, false]);
});

t.test(
  "a new leader that has never used the directory does not write into its bare mount point",
  { timeout },
  async (t) => {
    // Of three members, any might lead for a moment, and so use the directory. One that forgets its use stands in.
    const cluster = await LocalCluster.start(t, 1, { backupLimits: { tickMs: 100 }, backupPlatform: inlineTransfers });
    const { server, name } = await cluster.leader();
    const directory = join(t.testdirName, "share");
    await setSchedule(server, { intervalMs: 3_600_000, directory, keepCount: 5, continuous: false });
    const { atMs } = await resultFrom(server, 0);
    const ofAnyLeader = { key: utf8(backupKeys.mount("", directory)) };
    t.equal((await server.range(ofAnyLeader)).kvs.length, 1, "the leader leaves a record for its successors");
    await server.put({ ...ofAnyLeader, value: encodeRecord({ mountPoint: directory }) });
    await server.deleteRange({ key: utf8(backupKeys.mount(name, directory)) });
    await cluster.stop(name);
    await cluster.startMember(name);
    t.match(await resultFrom((await cluster.leader()).server, atMs + 1), { error: /is not mounted/ });
    await cluster.close();
  },
);
