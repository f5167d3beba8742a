// Three members that share one directory archive their changes, which are then replayed and compared with a model.
import { copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import {
  backupKeys,
  basesFor,
  Catalog,
  directoryArchive,
  PointWriter,
  readChanges,
  type RestoreTarget,
} from "@triarch/backups";
import { openBbolt } from "@triarch/bbolt";
import { seededRng, utf8, utf8Text } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { checkRestorable, liveRows, openSnapshotSource } from "../src/index.ts";
import { LocalCluster } from "./local-cluster.ts";
import { resultFrom, setSchedule } from "./scheduled-snapshots.ts";

t.setTimeout(120_000);

/** The last revision in the hidden files of quiet changes, or 0. */
function checkpointedRevision(directory: string): number {
  const names = readdirSync(join(directory, "changes"));
  return Math.max(0, ...names.map((name) => Number(/^\.quiet-.*-r\d+-r(\d+)-/.exec(name)?.[1] ?? 0)));
}

t.test("every acknowledged revision can be restored", async (t) => {
  const cluster = await LocalCluster.start(t, 3, {
    backupLimits: { cutIntervalMs: 0, mergeCount: 4, checkpointIntervalMs: 0 },
  });
  const directory = join(t.testdirName, "backup");
  const folder = directoryArchive(directory, { platform });
  const list = async (): Promise<Catalog> => new Catalog(await folder.list());
  const archived = (revision: number) =>
    waitFor(async () => (await list()).segments().some(({ lastRevision }) => lastRevision >= revision));
  const restore = async (target: RestoreTarget): Promise<Record<string, string>> => {
    const catalog = await list();
    const base = basesFor(catalog, target)[0];
    const [file, source] = [
      join(t.testdirName, "point.db"),
      await openSnapshotSource(platform, folder.locationOf(base.name)),
    ];
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => source.close());
    const writer = cleanup.use(await PointWriter.open(join(t.testdirName, "spool"), { platform }));
    const point = await readChanges(
      { folder, catalog, keyFile: undefined },
      { base, target },
      (changes) => writer.add(changes),
      { platform },
    );
    await writer.write(await openBbolt(source), point.revision, file);
    const reader = await openBbolt(cleanup.adopt(await openSnapshotSource(platform, file), (opened) => opened.close()));
    t.equal((await checkRestorable(reader)).revision, point.revision);
    const state: Record<string, string> = {};
    for await (const { key, value } of liveRows(reader, (key) => !key.startsWith("/triarch/")))
      state[key] = utf8Text(value);
    return state;
  };
  const rng = seededRng(7);
  const state: Record<string, string> = {};
  const model = new Map<number, Record<string, string>>();
  let { name, server } = await cluster.leader();
  const put = async (key: string, lease = 0n): Promise<number> => {
    state[key] = String(rng.int(1e9));
    return (await server.put({ key: utf8(key), value: utf8(state[key]), lease })).header?.revision ?? 0;
  };
  const write = async (): Promise<number> => {
    await put(`/registry/leases/${rng.int(3)}`);
    const gone = `/k/${rng.int(8)}`;
    await server.deleteRange({ key: utf8(gone), rangeEnd: utf8(`${gone}~`) });
    for (const key of Object.keys(state)) if (key.startsWith(gone)) delete state[key];
    await put(`/k/${rng.int(8)}/a`, (await server.leaseGrant({ id: 0n, ttl: 3_600 })).id);
    const revision = await put(`/k/${rng.int(8)}/b`);
    model.set(revision, { ...state });
    return revision;
  };
  await setSchedule(server, { intervalMs: 3_600_000, directory, keepCount: 2, continuous: true });
  await resultFrom(server, 0);
  for (let i = 0; i < 10; i++) await archived(await write());
  t.ok((await list()).segments().length < 8, "small segments are merged");

  const before = (await list()).segments().at(-1)?.lastRevision;
  let quiet = 0;
  for (let i = 0; i < 100; i++) quiet = await put(`/registry/${i % 2 ? "events" : "leases"}/${i % 5}`);
  // The backups' own records are quiet too, so the checkpoint may end after the last put.
  await waitFor(async () => checkpointedRevision(directory) >= quiet);
  await server.compact({ revision: quiet, physical: true });
  t.equal((await list()).segments().at(-1)?.lastRevision, before, "Leases and Events cause no segment");
  await cluster.stop(name);
  ({ name, server } = await cluster.leader());
  for (let i = 0; i < 3; i++) await archived(await write());
  t.equal((await server.range({ key: utf8(backupKeys.gap) })).count, 0, `${name} continues without a gap`);
  await cluster.close();

  t.equal((await list()).snapshots().length, 1);
  for (const [revision, expected] of model) t.same(await restore({ kind: "revision", revision }), expected);
  t.same(await restore({ kind: "time", atMs: Date.now() + 1_000 }), state);

  const [first, second] = (await list())
    .segments()
    .filter(({ lastRevision }) => lastRevision >= Math.min(...model.keys()));
  const file = folder.locationOf(second!.name);
  const restorable = { revision: first!.lastRevision };
  writeFileSync(file, readFileSync(file).subarray(0, -3));
  await t.rejects(restore({ kind: "latest" }), {
    code: "damagedSegment",
    restorable,
    message: new RegExp(second!.name),
  });
  copyFileSync(folder.locationOf(first!.name), file);
  await t.rejects(restore({ kind: "latest" }), { code: "foreignSegment", restorable });
  rmSync(file);
  await t.rejects(restore({ kind: "latest" }), { code: "missingChanges", restorable });
  await t.resolves(restore({ kind: "revision", ...restorable }));
});
