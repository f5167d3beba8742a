import { cp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { liveRows, memberDataDir, salvageMember } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import { nodeWalDisk, openWal, verifyWal } from "@triarch/wal";
import { openSnapshot } from "@triarch/recovery";
import { until } from "../support/until.ts";
import { configMaps, exerciseWrites, kubectl, scratchCluster, whileDown } from "./runbook.ts";

t.setTimeout(600_000);
const cluster = await scratchCluster(t, 23_400, 3);
const DIR = cluster.dataDir;
const servers = ["m1", "m2", "m3"];
const written: string[] = [];
const wipe = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/** Appends an entry whose first and last sectors reached the disk, and one in between did not. */
async function appendWithGap(directory: string): Promise<void> {
  const disk = nodeWalDisk(directory, { platform });
  const { metadata, lastIndex, hardState } = await verifyWal(disk);
  const { wal } = await openWal({ disk, metadata });
  const data = Buffer.alloc(8_192, "unacknowledged");
  await wal.append({ entries: [{ index: lastIndex + 1, term: hardState.term, type: "normal", data }], sync: true });
  await wal.close();
  const file = join(directory, (await readdir(directory)).sort().at(-1) ?? "");
  const content = await readFile(file);
  const sector = Math.ceil(content.indexOf(data) / 512) * 512;
  await writeFile(file, content.fill(0, sector, sector + 512));
}

/** A stopped member's state, with the key and revision of each row. */
async function stateOf(name: string) {
  const output = cluster.file("state.db");
  await wipe(output);
  const state = await salvageMember(
    { dataDir: join(DIR, name), scratchDir: cluster.file("scratch"), output },
    { platform },
  );
  await using snapshot = await openSnapshot(output, {}, { platform });
  const rows: string[] = [];
  for await (const row of liveRows(snapshot.reader, () => true)) rows.push(`${row.key} ${row.modRevision}`);
  return { ...state, rows };
}

await cluster.up();

for (const survivor of servers) {
  t.test(`only ${survivor} survives`, async (t) => {
    written.push(survivor);
    await kubectl(cluster, `create configmap ${survivor}`);
    // A linearizable read through the survivor proves that it has the write.
    await kubectl(cluster, `get configmap ${survivor} --server https://127.0.0.1:${23_400 + written.length}`);
    await cluster.mustTriarch(["down"]);
    t.match((await cluster.triarch(["recover", "--yes"])).stderr, "a quorum is intact");
    for (const lost of servers.filter((name) => name !== survivor))
      await rename(join(DIR, lost), cluster.file(`${lost}-${survivor}`));
    t.match(await whileDown(cluster, ["recover", "--yes"]), `rebuilt from ${survivor}`);
    t.same(await configMaps(cluster), written);
    await exerciseWrites(cluster);
  });
}

t.test("a power cut leaves a gap in the last write of every WAL", async (t) => {
  await cluster.mustTriarch(["down"]);
  for (const name of servers) await appendWithGap(memberDataDir(join(DIR, name)).log);
  const output = await whileDown(cluster, ["recover", "--yes"]);
  t.equal(output.match(/\.wal is damaged at byte/g)?.length, 3);
  t.same(await configMaps(cluster), written);
  await exerciseWrites(cluster);
});

t.test("a server that returns with its old disk is not started on it, and rejoins", async (t) => {
  // Looked up first, because the supervisor stops a server whose disk has changed.
  const { pid } = (await cluster.status()).processes.find(({ name }) => name === "m2")!;
  await rename(join(DIR, "m2"), cluster.file("current"));
  await rename(cluster.file("m2-m1"), join(DIR, "m2"));
  process.kill(pid!, "SIGKILL");
  const rejoined = /the store of m2 belongs to another member[^]*promoted m2/;
  await until(
    "m2 to rejoin",
    60_000,
    async () => rejoined.exec(await cluster.readText("logs/supervisor.log")) ?? undefined,
  );
  await cluster.mustTriarch(["member", "replace", "m2"]);
  t.same(await configMaps(cluster), written);
  await exerciseWrites(cluster);
});

t.test("kill -9 after each step, then the same command again", async (t) => {
  const names = (await cluster.status()).members.map(({ name }) => name);
  await cluster.mustTriarch(["down"]);
  for (const name of await readdir(DIR))
    if (/^(before-|run$)/.test(name) || names.slice(1).includes(name)) await wipe(join(DIR, name));
  await cp(DIR, cluster.file("lost"), { recursive: true });
  const original = await stateOf(names[0] ?? "");
  let step = 1;
  for (; step < 30; step++) {
    await wipe(DIR);
    await cp(cluster.file("lost"), DIR, { recursive: true });
    const env = {
      NODE_OPTIONS: `--import=${import.meta.resolve("./kill-at-rename.ts")}`,
      KILL_AFTER_RENAMES: String(step),
    };
    if ((await cluster.triarch(["recover", "--yes"], { env })).exitCode === 0) break;
    await cluster.mustTriarch(["recover", "--yes"]);
    const description = await cluster.readText("cluster.json");
    const { revision } = await stateOf(names[0] ?? "");
    t.ok(revision > original.revision);
    for (const name of names) {
      const state = await stateOf(name);
      t.same([state.revision, state.rows], [revision, original.rows], `step ${step}, ${name}`);
      t.ok(state.members.every(({ id }) => description.includes(id.toString(16))));
    }
  }
  t.ok(step > 8 && step < 30, `${step - 1} steps`);
  await cluster.up();
  t.same(await configMaps(cluster), written);
});
