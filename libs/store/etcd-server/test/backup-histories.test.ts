// Members whose disks are reverted or cloned, with backups in a directory or a bucket that outlives them.
import { cpSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  backupKeyPrefix,
  backupKeys,
  backupRecordsOf,
  basesFor,
  Catalog,
  catalogOfCluster,
  catalogOfHistory,
  directoryArchive,
  encodeRecord,
  headsOf,
  historiesIn,
  listDirectory,
  readChanges,
  type BackupLimits,
  type BackupPolicy,
} from "@triarch/backups";
import { prefixEnd, utf8 } from "@triarch/base";
import { liveRows, openSnapshotSource, type EtcdServer } from "../src/index.ts";
import { openBbolt } from "@triarch/bbolt";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { LocalCluster } from "./local-cluster.ts";
import { startBucket } from "./memory-bucket.ts";
import { setSchedule } from "./scheduled-snapshots.ts";

const timeout = 150_000;
t.setTimeout(timeout);
t.jobs = 8;

const quick = {
  cutIntervalMs: 0,
  checkpointIntervalMs: 0,
  directoryAuditMs: 0,
  bucketAuditMs: 1_000,
  historyAuditMs: 1_000,
  extraSnapshotPauseMs: 0,
};

/** A store with one member. A clone listens on another port, and has the same name and ids. */
class Machine {
  readonly #cluster: LocalCluster;
  readonly #options: object;
  server!: EtcdServer;

  constructor(cluster: LocalCluster, options: object = {}) {
    [this.#cluster, this.#options] = [cluster, options];
  }

  async start(): Promise<this> {
    await this.#cluster.startMember("m1", this.#options);
    return this.ready();
  }

  async ready(): Promise<this> {
    this.server = (await this.#cluster.leader()).server;
    return this;
  }

  stop(): Promise<void> {
    return this.#cluster.stop("m1");
  }

  async records() {
    const key = utf8(backupKeyPrefix);
    return backupRecordsOf((await this.server.range({ key, rangeEnd: prefixEnd(key) })).kvs);
  }

  /** A member reports on its directory some time after it has written the files of a new series. */
  destination() {
    return waitFor(async () => (await this.records()).destinations[0]);
  }

  async put(prefix: string, count = 1): Promise<number> {
    let revision = 0;
    for (let i = 0; i < count; i++)
      revision = (await this.server.put({ key: utf8(`/k/${prefix}-${i}`), value: utf8("v") })).header!.revision;
    return revision;
  }

  /** Waits for a history other than `former` that has a snapshot. */
  history(former?: string) {
    return waitFor(async () => {
      const { history, last } = await this.records();
      return history?.id !== former && last?.series?.includes(history!.id) && last.error === undefined && history;
    });
  }
}

async function setUp(t: Test, policy: Partial<BackupPolicy> = {}, limits: Partial<BackupLimits> = {}) {
  const backupLimits = { ...quick, ...limits };
  const cluster = await LocalCluster.start(t, 1, { backupLimits });
  const root = t.testdirName;
  const [directory, image] = [join(root, "share"), join(root, "image")];
  const machine = await new Machine(cluster).ready();
  const schedule = { intervalMs: 3_600_000, directory, keepCount: 1, continuous: true, ...policy };
  await setSchedule(machine.server, schedule);
  const first = await machine.history();
  const catalog = async () =>
    catalogOfCluster(new Catalog(await listDirectory(directory, { platform })), undefined, directory);
  const copy = (from: string, to: string) => {
    rmSync(to, { recursive: true, force: true });
    cpSync(from, to, { recursive: true });
  };
  return {
    machine,
    root,
    directory,
    schedule,
    first,
    catalog,
    archived: (id: string, revision: number) =>
      waitFor(
        async () =>
          (catalogOfHistory(await catalog(), { id })
            .windows()
            .at(-1)?.to.revision ?? 0) >= revision,
      ),
    async takeImage() {
      await machine.stop();
      copy(cluster.dir("m1"), image);
      await machine.start();
    },
    async revert(meanwhile = () => {}) {
      await machine.stop();
      copy(image, cluster.dir("m1"));
      meanwhile();
      await machine.start();
    },
    async clone() {
      const twin = cluster.twin();
      t.teardown(() => twin.close());
      return new Machine(twin, { dataDir: image, listenPeer: { host: "127.0.0.1", port: 0 } }).start();
    },
    /** The keys below /k/ of the latest state. */
    async latest(history?: string): Promise<string[]> {
      const [files, folder, target] = [
        await catalog(),
        directoryArchive(directory, { platform }),
        { kind: "latest" } as const,
      ];
      const [base] = basesFor(files, target, history);
      const source = await openSnapshotSource(platform, folder.locationOf(base.name));
      const keys = new Set<string>();
      for await (const { key } of liveRows(await openBbolt(source), () => true)) keys.add(key);
      await source.close();
      await readChanges(
        { folder, catalog: files, keyFile: undefined },
        { base, target },
        (changes) => {
          for (const { key } of changes) keys.add(key);
        },
        { platform },
      );
      return [...keys].flatMap((key) => (key.startsWith("/k/") ? key.slice(3) : [])).sort();
    },
  };
}

t.test("a reverted store starts a history, and the abandoned one stays restorable", { timeout }, async (t) => {
  const site = await setUp(t);
  const { machine, first } = site;
  await site.archived(first.id, await machine.put("common"));
  await site.takeImage();
  await site.archived(first.id, await machine.put("abandoned", 30));
  t.equal((await machine.records()).history?.id, first.id, "a restart keeps the history");

  await site.revert();
  await machine.put("kept");
  const second = await machine.history(first.id);
  t.match(second, { cluster: first.cluster, origin: { parent: first.id, cause: "diverged" } });
  t.same(await site.latest(), ["common-0", "kept-0"]);
  await site.archived(second.id, await machine.put("later", 60));
  const keys = await site.latest();
  t.same([keys.length, keys.filter((key) => key.startsWith("abandoned"))], [62, []], "also beyond the old revision");
  t.equal((await site.latest(first.id)).length, 31, "although only one snapshot is to be kept");
  t.match(await machine.destination(), { runningHistories: undefined, otherHistories: undefined });
  await machine.stop();
});

t.test("a store that has overtaken the archive's tip is still told apart from it", { timeout }, async (t) => {
  const site = await setUp(t);
  const { machine, first, directory } = site;
  await site.takeImage();
  await site.archived(first.id, await machine.put("abandoned"));
  await site.revert(() => renameSync(directory, `${directory}.away`));
  await machine.put("kept", 40);
  renameSync(`${directory}.away`, directory);
  t.match(await machine.history(first.id), { origin: { cause: "diverged" } });
  t.notMatch((await site.latest()).join(), /abandoned/);
  await machine.stop();
});

t.test("a tip that a compaction hides is not continued", { timeout }, async (t) => {
  const site = await setUp(t);
  const { machine, first, directory } = site;
  await site.takeImage();
  await site.revert(() => renameSync(directory, `${directory}.away`));
  await machine.server.compact({ revision: await machine.put("kept", 40), physical: true });
  renameSync(`${directory}.away`, directory);
  t.match(await machine.history(first.id), { origin: { parent: first.id } });
  t.equal((await site.latest()).length, 40);
  await machine.stop();
});

for (const continuous of [true, false]) {
  t.test(`an idle clone and its original report each other (continuous: ${continuous})`, { timeout }, async (t) => {
    const site = await setUp(t, { continuous });
    const { machine } = site;
    await site.takeImage();
    const clone = await site.clone();
    const [own, other] = await waitFor(async () => {
      const records = [await machine.records(), await clone.records()];
      const ids = records.map(({ history }) => history!.id);
      const sees = (i: number) => records[i]!.destinations[0]?.runningHistories?.includes(ids[1 - i]!);
      return sees(0) && sees(1) && ids;
    });
    const candidates = await waitFor(async () => {
      const heads = headsOf(historiesIn(await site.catalog())).map(({ id }) => id);
      return heads.includes(own!) && heads.includes(other!) && heads;
    });
    await t.rejects(site.latest(), { code: "severalHistories", histories: { length: candidates.length } });
    if (continuous) {
      await site.archived(own!, await machine.put("original"));
      await site.archived(other!, await clone.put("clone", 3));
      t.same(await site.latest(own), ["original-0"]);
      t.same(await site.latest(other), ["clone-0", "clone-1", "clone-2"]);
    }
    await clone.stop();
    await waitFor(async () => (await machine.destination()).runningHistories === undefined);
    t.ok((await machine.destination()).otherHistories?.includes(other!), "its files still need a choice");
    await machine.stop();
  });
}

t.test("a bucket is proven by itself, when the directory went back with the store", { timeout }, async (t) => {
  const site = await setUp(t);
  const { machine, directory, first } = site;
  await using bucket = await startBucket(site.root);
  const uploaded = (id: string, revision: number) =>
    waitFor(async () => (catalogOfHistory(bucket.catalog(), { id }).windows().at(-1)?.to.revision ?? 0) >= revision);
  await setSchedule(machine.server, { ...site.schedule, s3: bucket.location });
  await uploaded(first.id, await machine.put("common"));

  const revision = await machine.server.put({ key: utf8("/registry/leases/a"), value: utf8("") });
  await waitFor(async () => readdirSync(join(directory, "changes")).some((name) => name.startsWith(".quiet-")));
  await machine.server.compact({ revision: revision.header!.revision, physical: true });
  await waitFor(async () => {
    const [anchor] = (await machine.server.range({ key: utf8(backupKeys.anchor) })).kvs;
    return anchor!.modRevision > revision.header!.revision;
  });
  await machine.stop();
  cpSync(directory, `${directory}.image`, { recursive: true });
  await site.takeImage();
  await uploaded(first.id, await machine.put("abandoned", 5));
  t.equal((await machine.records()).history?.id, first.id, "an idle bucket's tip may be older than the compaction");

  await machine.stop(); // It may still be uploading a snapshot.
  const before = [...bucket.sizes.keys()].filter((name) => !name.startsWith("histories/"));
  await site.revert(() => {
    rmSync(directory, { recursive: true });
    renameSync(`${directory}.image`, directory);
  });
  const second = await machine.history(first.id);
  await uploaded(second.id, await machine.put("kept"));
  t.match(basesFor(bucket.catalog(), { kind: "latest" }), [{ series: second.id }]);
  const ofFirst = catalogOfHistory(bucket.catalog(), first).files();
  t.same(ofFirst.map(({ name }) => name).sort(), before.sort(), "nothing was added to the first history, or pruned");
  await machine.stop();
});

t.test("a compaction that overtakes the recorder is a gap, and starts a history", { timeout }, async (t) => {
  const site = await setUp(t, {}, { bufferBytesMax: 0 });
  const { machine, first, directory } = site;
  renameSync(directory, `${directory}.away`);
  await machine.put("waiting", 5);
  await waitFor(async () => (await machine.records()).destinations[0]?.error !== undefined);
  await machine.server.compact({ revision: await machine.put("compacted", 20), physical: true });
  renameSync(`${directory}.away`, directory);
  t.match(await machine.history(first.id), { origin: { parent: first.id, cause: "unproven" } });
  t.match((await machine.records()).gap, { location: directory });
  t.equal((await site.latest()).length, 25);
  await machine.stop();
});

t.test("a leader replaces a history of 0.4.0, whose files name no predecessor", { timeout }, async (t) => {
  const site = await setUp(t);
  const { machine, first } = site;
  const former = { storeId: first.storeId, id: `${first.cluster}ff` };
  await machine.put("kept");
  await machine.server.put({ key: utf8(backupKeys.history), value: encodeRecord(former) });
  const next = await waitFor(async () => {
    const found = await machine.history(former.id);
    return found.id !== first.id && found;
  });
  t.match(next, { cluster: first.cluster, origin: { parent: former.id, cause: "upgrade" } });
  t.same(await site.latest(), ["kept-0"]);
  await machine.stop();
});
