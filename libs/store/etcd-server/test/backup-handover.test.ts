// Members that share one backup directory, when the leader changes.
import { readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import t, { type Test } from "tap";
import { backupKeys, parseSnapshotName } from "@triarch/backups";
import { utf8, utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import type { EtcdServer } from "../src/index.ts";
import { inlineTransfers } from "./inline-transfers.ts";
import { LocalCluster } from "./local-cluster.ts";
import { resultFrom, setSchedule } from "./scheduled-snapshots.ts";

type Rename = (from: string, to: string) => Promise<void>;

t.setTimeout(120_000);
t.jobs = 3;

const { files } = inlineTransfers;
const rename: Rename = (from, to) => files.rename(from, to);

async function start(t: Test, continuous: boolean) {
  const hooks = { rename };
  const backupPlatform: Platform = {
    ...inlineTransfers,
    files: { ...files, rename: (from, to) => hooks.rename(String(from), String(to)) },
  };
  const backupLimits = { tickMs: 20, cutIntervalMs: 0, checkpointIntervalMs: 0 };
  const cluster = await LocalCluster.start(t, 3, { backupLimits, backupPlatform });
  const directory = join(t.testdirName, "backup");
  const leader = await cluster.leader();
  await setSchedule(leader.server, { intervalMs: 3_600_000, directory, keepCount: 2, continuous });
  return { cluster, directory, hooks, leader };
}

/** The leader stops and leaves a checkpoint. @param adopt replaces the first attempt to make that a segment */
async function handOver(t: Test, adopt: Rename): Promise<void> {
  const { cluster, directory, hooks, leader } = await start(t, true);
  const changes = () => readdirSync(join(directory, "changes"));
  const first = await resultFrom(leader.server, 0);
  const markers = ["m1", "m2", "m3"].map((name) => join(directory, "changes", `.member-${name}`));
  const markedAt = () => markers.map((marker) => statSync(marker, { throwIfNoEntry: false })?.mtimeMs);
  await waitFor(async () => !markedAt().includes(undefined));
  const before = markedAt();
  const reaches = (prefix: string, revision: number) =>
    changes().some((name) => name.startsWith(prefix) && Number(/-r\d+-r(\d+)-/.exec(name)?.[1]) >= revision);
  // A segment removes the checkpoint, so none may be due when the leader stops.
  const loud = await leader.server.put({ key: utf8("/k"), value: utf8("before") });
  await waitFor(async () => reaches("triarch-", loud.header!.revision));
  const quiet = await leader.server.put({ key: utf8("/registry/leases/a"), value: utf8("1") });
  await waitFor(async () => reaches(".quiet-", quiet.header!.revision));
  let isAdopted = false;
  hooks.rename = (from, to) => {
    if (!basename(from).startsWith(".quiet-")) return rename(from, to);
    [hooks.rename, isAdopted] = [rename, true];
    return adopt(from, to);
  };
  await cluster.stop(leader.name);
  const { server } = await cluster.leader();
  const { header } = await server.put({ key: utf8("/k"), value: utf8("v") });
  await waitFor(async () => reaches("triarch-", header!.revision));
  t.ok(isAdopted);
  t.strictSame(await resultFrom(server, 0), first, "no failure is recorded, and no snapshot is due");
  t.strictSame(markedAt(), before, "the next leader's marker was there before, and is not rewritten");
}

t.test("another member adopts the checkpoint first", (t) =>
  handOver(t, async (from, to) => {
    await rename(from, to);
    await rename(from, to);
  }),
);

t.test("the next leader's first attempt to start fails", (t) =>
  handOver(t, () => Promise.reject(Object.assign(new Error("stale file handle"), { code: "ESTALE" }))),
);

async function stored(server: EtcdServer, key: string): Promise<string | undefined> {
  const [row] = (await server.range({ key: utf8(key) })).kvs;
  return row && utf8Text(row.value);
}

t.test("the store knows a snapshot without a digest before it appears", async (t) => {
  const { hooks, leader } = await start(t, false);
  const seen = Promise.withResolvers<readonly [string, string | undefined]>();
  hooks.rename = async (from, to) => {
    if (parseSnapshotName(basename(to)) !== undefined)
      seen.resolve([basename(to), await stored(leader.server, backupKeys.publish(leader.name))]);
    await rename(from, to);
  };
  const [name, record] = await seen.promise;
  t.strictSame(JSON.parse(record ?? "{}"), { name });
});
