// Which files of other writers end a history. The watch is the same for a directory and a bucket.
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { Catalog } from "../src/catalog/catalog.ts";
import { noticeName } from "../src/catalog/history-names.ts";
import { segmentName, snapshotName } from "../src/catalog/names.ts";
import { backupLimitsDefault, type BackupOptions, type BackupStore } from "../src/controller/backup-store.ts";
import { DestinationWatch } from "../src/controller/destination-watch.ts";
import { Lineage, QuorumError } from "../src/controller/lineage.ts";
import { RecordWriter } from "../src/controller/record-writer.ts";
import type { SeriesContext } from "../src/controller/series.ts";
import { backupKeys, encodeRecord, lastSnapshotKey } from "../src/policy/records.ts";

const [history, series, atMs] = ["0000000a", "abcdef-0000000a-00000001", Date.UTC(2027, 0, 1)];
const segment = (lastRevision: number): string =>
  segmentName({ series, firstRevision: 11, lastRevision, atMs, cipher: undefined });
const notice = (number: number): string => noticeName({ series, number, atMs });
const snapshot = snapshotName({ series, revision: 9, atMs });

/** The member m1, which leads at revision 10 as far as it knows. It learns of `cluster` only in a read barrier. */
function watchOf({ isContinuous = true, files = [] as readonly string[] } = {}) {
  let known = { leader: "m1", revision: 10 };
  const cluster = { ...known, hasQuorum: true };
  const rows = new Map<string, object>();
  const store: Partial<BackupStore> = {
    member: "m1",
    voters: () => ["m1", "m2", "m3"],
    leader: () => known.leader,
    revision: () => known.revision,
    read: (key: string) => (rows.has(key) ? { value: encodeRecord(rows.get(key)!), modRevision: 1 } : undefined),
    readBarrier: async () => {
      if (!cluster.hasQuorum) throw new Error("no leader");
      known = { ...cluster };
    },
  };
  const options: BackupOptions = {
    store: store as BackupStore,
    configured: undefined,
    installation: undefined,
    clock: systemPlatform.clock,
    timers: systemPlatform.timers,
    limits: backupLimitsDefault,
    logger: silentLogger,
  };
  const ends: string[] = [];
  const context: Partial<SeriesContext> = {
    ...options,
    series,
    history: { storeId: "1", id: history, cluster: "abcdef" },
    lineage: new Lineage(options, history),
    records: new RecordWriter(options),
    continuous: { directory: isContinuous, bucket: false },
    isCurrent: () => true,
    endHistory: ({ cause }) => void ends.push(cause),
  };
  const catalog = new Catalog(files.map((name) => ({ name, sizeBytes: 1 })));
  const watch = new DestinationWatch(context as SeriesContext, {
    location: "somewhere",
    catalog,
    write: async (name) => catalog.add({ name, sizeBytes: 1 }),
    remove: async (names) => names.forEach((name) => catalog.remove(name)),
  });
  const find = (...names: string[]): Promise<void> => {
    const appeared = names.map((name) => ({ name, sizeBytes: 1 }));
    for (const file of appeared) catalog.add(file);
    return watch.review(appeared);
  };
  const notices = () => catalog.notices(series).map(({ number }) => number);
  return { watch, cluster, rows, ends, find, notices };
}

t.test("a leader that was paused accepts its successor's files", async (t) => {
  const { watch, cluster, ends, find, notices } = watchOf();
  await watch.review();
  Object.assign(cluster, { leader: "m2", revision: 20, hasQuorum: false });
  await t.rejects(find(segment(20), notice(2)), QuorumError, "without a quorum it decides nothing");
  cluster.hasQuorum = true;
  await watch.review();
  t.strictSame({ ends, notices: notices().sort() }, { ends: [], notices: [1, 2] });
});

t.test("a member that lags opens a destination that is ahead of it", async (t) => {
  const { watch, cluster, ends } = watchOf({ files: [segment(20)] });
  cluster.revision = 20;
  await watch.open();
  t.strictSame(ends, []);
});

t.test("changes that the cluster does not have end the history", async (t) => {
  const { ends, find } = watchOf();
  await t.rejects(find(segment(20)), /has changes that the store does not have/);
  t.strictSame(ends, ["diverged"]);
});

t.test("a former leader's late notice is answered, and a clone's next one ends the history", async (t) => {
  const { watch, ends, find, notices } = watchOf({ files: [notice(4)] });
  await watch.review();
  await find(notice(5));
  t.strictSame({ ends, notices: notices() }, { ends: [], notices: [6] });
  await t.rejects(find(notice(6)), /a copy of this cluster has written/);
});

t.test("a snapshot without a digest is the cluster's own only if a member has recorded its name", async (t) => {
  for (const isRecorded of [true, false]) {
    const [running, starting] = [watchOf({ isContinuous: false }), watchOf({ isContinuous: false, files: [snapshot] })];
    for (const { rows } of [running, starting]) {
      rows.set(lastSnapshotKey, { atMs: 0, member: "m2", durationMs: 1, series, revision: 5 });
      rows.set(backupKeys.publish("m2"), { name: isRecorded ? snapshot : "another" });
    }
    await Promise.allSettled([running.find(snapshot), starting.watch.open()]);
    t.strictSame([running.ends, starting.ends], isRecorded ? [[], []] : [["diverged"], ["unproven"]]);
  }
});
