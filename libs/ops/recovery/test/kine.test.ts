// The SQLite files are written here as kine writes them. test/docs/moving-a-cluster.long.ts has a real kine.
import { copyFileSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import { utf8Text } from "@triarch/base";
import { liveRows } from "@triarch/etcd-server";
import { systemPlatform } from "@triarch/platform";
import { openSnapshot } from "../src/source/source.ts";

const logged = {
  "/registry/configmaps/a/kept": "new",
  "/registry/events/a/e": "event",
  "/registry/configmaps/a/late": "late",
};

/** A running kine's files, in which the last four commits are only in the log. */
function runningKine(t: Test) {
  const folder = t.testdir({ db: {}, copy: {} });
  const file = join(folder, "db/state.db");
  const database = new DatabaseSync(file);
  t.teardown(() => database.close());
  database.exec(`PRAGMA journal_mode = WAL; CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name INTEGER,
    created INTEGER, deleted INTEGER, create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB);
    CREATE INDEX kine_name_id_index ON kine (name, id)`);
  const insert = database.prepare("INSERT INTO kine VALUES (NULL, ?, ?, ?, ?, 0, ?, ?, NULL)");
  const create = (name: string, value: string, lease = 0) => insert.run(name, 1, 0, 0, lease, Buffer.from(value));
  create("compact_rev_key", "");
  create("/registry/health", "{}");
  create("/registry/configmaps/a/kept", "old");
  create("/registry/configmaps/a/gone", "x".repeat(40_000));
  database.exec("PRAGMA wal_checkpoint(RESTART)");
  insert.run("/registry/configmaps/a/kept", 0, 0, 3, 0, Buffer.from("new"));
  insert.run("/registry/configmaps/a/gone", 0, 1, 4, 0, null);
  create("/registry/events/a/e", "event", 3_600);
  create("/registry/configmaps/a/late", "late");
  const copy = join(folder, "copy/state.db");
  for (const suffix of ["", "-wal"]) copyFileSync(file + suffix, copy + suffix);
  return { file, copy, folder };
}

async function read(file: string, options = {}) {
  const notes: string[] = [];
  await using snapshot = await openSnapshot(
    file,
    { ...options, note: (text) => notes.push(text) },
    { platform: systemPlatform },
  );
  const rows: Record<string, string> = {};
  for await (const { key, value } of liveRows(snapshot.reader, () => true)) rows[key] = utf8Text(value);
  return { rows, notes };
}

t.test("the newest version of each key is read, also from the log, and the files stay as they are", async (t) => {
  const { file, copy, folder } = runningKine(t);
  t.strictSame(await read(file), { rows: logged, notes: [] }, "while it runs");
  const contents = () => readdirSync(join(folder, "copy")).map((name) => readFileSync(join(folder, "copy", name)));
  const before = contents();
  t.strictSame((await read(copy)).rows, logged, "after a kill");
  t.strictSame(contents(), before);
});

t.test("a missing log is named", async (t) => {
  const { copy } = runningKine(t);
  writeFileSync(`${copy}.gz`, gzipSync(readFileSync(copy)));
  t.match(await read(`${copy}.gz`), { rows: { "/registry/configmaps/a/kept": "old" }, notes: [/there is no .*-wal/] });
});

t.test("a damaged log loses no commit silently", async (t) => {
  const { copy } = runningKine(t);
  const log = readFileSync(`${copy}-wal`);
  const frameBytes = 24 + 4_096;
  for (const offset of [0, 17, 32 + frameBytes + 100, 32 + 5 * frameBytes + 100]) {
    writeFileSync(`${copy}-wal`, log.with(offset, (log[offset] ?? 0) ^ 1));
    await t.rejects(read(copy), /state.db-wal is torn/, `a flipped bit at ${offset}`);
  }
  t.notOk((await read(copy, { skipHashCheck: true })).rows["/registry/configmaps/a/late"]);
  writeFileSync(`${copy}-wal`, log.subarray(0, 32 + 6 * frameBytes - 1));
  await t.rejects(read(copy), /state.db-wal is torn/, "cut within a commit");
});

t.test("a torn or unknown database is rejected", async (t) => {
  const { copy, folder } = runningKine(t);
  truncateSync(copy, 5 * 4_096);
  await t.rejects(read(copy), /not a whole SQLite database/);
  truncateSync(copy, 17);
  await t.rejects(read(copy), /not a whole SQLite database/);
  const other = join(folder, "other.db");
  using database = new DatabaseSync(other);
  database.exec("CREATE TABLE bookmarks (url TEXT)");
  await t.rejects(read(other), /has no cluster in kine's table/);
});
