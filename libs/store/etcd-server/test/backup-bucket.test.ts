// A bucket outage whose backlog passes its bound, against a bucket in memory.
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import t from "tap";
import { backupKeyPrefix, backupRecordsOf } from "@triarch/backups";
import { prefixEnd, utf8 } from "@triarch/base";
import { createRegistry } from "@triarch/telemetry";
import { waitFor } from "@triarch/test-support";
import { LocalCluster } from "./local-cluster.ts";
import { startBucket } from "./memory-bucket.ts";
import { resultFrom, setSchedule } from "./scheduled-snapshots.ts";

t.setTimeout(110_000);

t.test("writes continue, a snapshot starts a new chain, and the gap is reported", async (t) => {
  const registry = createRegistry("test");
  const cluster = await LocalCluster.start(t, 1, {
    registry,
    backupLimits: { tickMs: 100, cutIntervalMs: 0, backlogBytesMax: 20_000 },
  });
  const { server } = await cluster.leader();
  await using bucket = await startBucket(t.testdirName);
  const policy = { intervalMs: 3_600_000, directory: join(t.testdirName, "backup"), keepCount: 5, continuous: true };
  const key = utf8(backupKeyPrefix);
  const records = async () => backupRecordsOf((await server.range({ key, rangeEnd: prefixEnd(key) })).kvs);
  const windows = () => bucket.catalog().windows();
  const put = async (): Promise<number> =>
    (await server.put({ key: utf8("/k"), value: randomBytes(5_000) })).header?.revision ?? 0;
  const uploaded = (revision: number) => waitFor(async () => (windows().at(-1)?.to.revision ?? 0) >= revision);

  await setSchedule(server, { ...policy, s3: bucket.location });
  t.equal((await resultFrom(server, 0)).error, undefined);
  const before = await put();
  await uploaded(before);
  bucket.mode.isDown = true;
  for (let i = 0; i < 20; i++) await put();
  await waitFor(async () => (await records()).destinations[0]?.error !== undefined);
  t.match(await registry.metrics(), /triarch_store_backup_failing\{[^}]*\} 1/);
  t.match(await registry.metrics(), /triarch_store_backup_lag_seconds\{[^}]*\} [1-9]/);

  bucket.mode.isDown = false;
  await waitFor(async () => (await records()).gap !== undefined);
  await uploaded(await put());
  t.match((await records()).gap, { location: "s3://vault", afterRevision: before });
  t.match(windows(), [{ to: { revision: before } }, { from: { revision: Number } }]);
  await waitFor(async () => (await records()).destinations[0]?.error === undefined);
  t.match(await registry.metrics(), /triarch_store_backup_gap_timestamp_seconds\{[^}]*\} [1-9]/);
  await cluster.close();
});
