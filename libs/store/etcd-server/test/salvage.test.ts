import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { utf8 } from "@triarch/base";
import { InternalRaftRequest } from "@triarch/etcd-proto";
import { systemPlatform as platform } from "@triarch/platform";
import { emptyConfState } from "@triarch/raft";
import { openLevelStore } from "@triarch/store-level";
import { createWal, nodeWalDisk } from "@triarch/wal";
import { memberDataDir, salvageMember } from "../src/index.ts";

function put(index: number, term: number) {
  const data = InternalRaftRequest.encode({ put: { key: utf8(`k${index}`), value: new Uint8Array(4_000).fill(term) } });
  return { index, term, type: "normal", data } as const;
}

async function zeroSector(directory: string, suffix: string, offsetOf: (content: Buffer) => number): Promise<void> {
  const file = join(directory, (await readdir(directory)).find((name) => name.endsWith(suffix)) ?? "");
  const content = await readFile(file);
  await writeFile(file, content.fill(0, offsetOf(content), offsetOf(content) + 512));
}

t.test("the WAL is replayed over a damaged LevelDB log, up to its own damage", async (t) => {
  const dataDir = t.testdir({});
  const { database, log } = memberDataDir(dataDir);
  const salvage = () =>
    salvageMember({ dataDir, scratchDir: join(dataDir, "scratch"), output: join(dataDir, "out.db") }, { platform });
  // What a kill during LevelDB's creation leaves is not damage.
  await mkdir(database, { recursive: true });
  await writeFile(join(database, "MANIFEST-000001"), "");
  const level = await openLevelStore({ directory: database }, { platform });
  for (let i = 0; i < 20; i++)
    await level.write([{ bucket: "cluster", key: utf8(`${i}`), value: new Uint8Array(5_000).fill(1) }], {
      index: 3,
      term: 1,
    });
  await level.close();
  const wal = await createWal({
    disk: nodeWalDisk(log, { platform }),
    metadata: { clusterId: 1n, memberId: 1n },
    snapshot: { index: 3, term: 1, confState: emptyConfState },
  });
  await wal.append({
    entries: [4, 5, 6, 7].map((index) => put(index, 2)),
    hardState: { term: 3, vote: 0n, commit: 4 },
    sync: true,
  });
  for (const index of [5, 6]) await wal.append({ entries: [put(index, 3)], sync: true });
  await wal.close();
  t.has(
    await salvage(),
    { index: 6, term: 3, commitIndex: 4, revision: 4, damage: { length: 0 } },
    "uncommitted entries count, overwritten ones do not",
  );

  await zeroSector(database, ".log", () => 40_000);
  t.match(await openLevelStore({ directory: database }, { platform }).catch((error: unknown) => error), {
    failure: { code: "damaged" },
  });
  t.match(await salvage(), { index: 6, revision: 4, damage: [/LevelDB log/] });
  await zeroSector(log, ".wal", (content) => content.lastIndexOf("k6") + 1_000);
  t.match(await salvage(), { index: 5, revision: 3, damage: [/\.wal is damaged/, /LevelDB log/] });
});
