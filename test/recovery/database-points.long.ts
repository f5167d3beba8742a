// Points of databases under load open without a hook or a dump, and pass the databases' own checks. POINTS sets their number.
import { dirname, join } from "node:path";
import t, { type Test } from "tap";
import { messageOf } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { capture, discard, pointFolder, whilePaused } from "@triarch/volumes";
import {
  checkSqlite,
  needsPostgres,
  Postgres,
  run,
  sqliteCommand,
} from "../../libs/node/volumes/test/support/databases.ts";
import { freezerRoot, isolate, sh, signal, TestPool } from "../../libs/node/volumes/test/support/test-pool.ts";

const skip = isolate(import.meta.filename) || needsPostgres;
const pointCount = Number(process.env["POINTS"] ?? 200);
const timeout = 3_600_000;
t.setTimeout(2 * timeout);

/** @returns for each point, why it is not whole */
async function* takePoints(t: Test, isPaused: boolean): AsyncGenerator<string | undefined> {
  const disk = await TestPool.create(t, 8);
  const home = await disk.addVolume("db");
  const [live, copy, scratch] = [join(disk.root, "live"), join(disk.root, "copy"), join(home.work, "checked")];
  // As a pod does, the server sees the volume through a mount.
  sh('chmod 755 "$1"; mkdir "$2" "$3"; mount --bind "$4" "$2"', dirname(disk.root), live, copy, home.data);
  const postgres = new Postgres(live, join(disk.root, "live-sockets"));
  await postgres.create();
  // Pages are written, and logs recycled, all the time.
  const commands = [postgres.serverCommand("shared_buffers=2MB", "max_wal_size=32MB", "min_wal_size=32MB")];
  const files = ["delete", "wal"] as const;
  const pods = [...commands, ...files.map((journal) => sqliteCommand(join(live, journal), journal))].map((command) =>
    disk.startPod(command),
  );
  await waitFor(
    () =>
      run(postgres.client("pgbench", "-iq", "-s1")).then(
        () => true,
        () => false,
      ),
    { timeoutMs: 120_000 },
  );
  disk.startPod(postgres.client("pgbench", "-n", "-c4", "-R400", "-T7200"));
  const freezers = { root: freezerRoot, folders: pods.map(({ cgroup }) => cgroup) };
  const whileStill = (work: (signal: AbortSignal) => Promise<unknown>) =>
    whilePaused(platform, freezers, work, { signal });
  let previousAtMs: number | undefined;
  const takePoint = async (): Promise<string> => {
    const taken = await capture(platform, { volumes: [{ home, previousAtMs }], whileStill, signal });
    if (taken.kind === "unchanged") throw new Error("the load has stopped");
    if (previousAtMs !== undefined) await discard(platform, pointFolder(home, previousAtMs), signal);
    previousAtMs = taken.atMs;
    return join(pointFolder(home, taken.atMs), "data");
  };
  for (;;) {
    await disk.pool.balance();
    // A capture without its pause notices the changes, and gives no point. So the control clones the live files.
    const source = isPaused ? await takePoint() : home.data;
    const clone = `cp -a --reflink=always "$1" "$2" ${isPaused ? "" : "2>/dev/null || true"}`;
    sh(`${clone}; mount --bind "$2" "$3"`, source, scratch, copy);
    const check = async (): Promise<undefined> => {
      for (const journal of files) checkSqlite(join(copy, journal));
      await new Postgres(copy, join(disk.root, "copy-sockets")).check();
    };
    yield await check().catch(messageOf);
    sh('umount --lazy "$1"; rm -rf "$2"', copy, scratch);
  }
}

t.test(`${pointCount} points of PostgreSQL and SQLite are whole`, { skip, timeout }, async (t) => {
  let count = 0;
  for await (const failure of takePoints(t, true)) {
    if (!t.equal(failure, undefined, `point ${++count}`) || count === pointCount) break;
  }
});

t.test("without the pause, they are not", { skip, timeout }, async (t) => {
  let count = 0;
  for await (const failure of takePoints(t, false)) {
    if (failure !== undefined) return void t.pass(`copy ${count + 1} is damaged: ${failure.slice(0, 200)}`);
    if (++count === 200) return void t.fail("all copies are whole, so the checks prove nothing");
  }
});
