// The formats that 0.5.0 added still open: histories and their segments, the marks of members and volumes, and the guard's files.
import { globSync, readFileSync, statSync } from "node:fs";
import { cp, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { directoryStateOf, type PersistentVolume } from "@triarch/apimachinery";
import { readAbandonedMark } from "@triarch/etcd-server";
import { parseGuardMemory } from "@triarch/failover";
import { clusterPaths } from "@triarch/host-files";
import { runCommand } from "@triarch/machine";
import { bootIdOf } from "@triarch/machine";
import { systemPlatform as platform, systemPlatform } from "@triarch/platform";
import { parseHistoryFileName } from "../../libs/ops/backups/src/catalog/history-names.ts";
import { parseSegmentName } from "../../libs/ops/backups/src/catalog/names.ts";
import { readLastingRecord } from "../../libs/ops/supervisor/src/lasting/lasting-record.ts";
import { HistoryFile } from "../../libs/store/raft-node/src/history/history-file.ts";
import { TestHost } from "../hosts/test-host.ts";
import { needsKubectl } from "../support/requirements.ts";
import { serverShape } from "./host-fixture.ts";
import { abandonedMark, guardMemory } from "./record-files.ts";

const skip = await needsKubectl();
const timeout = 240_000;
t.setTimeout(2 * timeout);

for (const version of ["0.5.0", "0.6.0"]) {
  const fixture = (name: string) => join(import.meta.dirname, "fixtures", version, name);

  t.test(`${version}: abandoned.json and the guard's memory`, async (t) => {
    const dataDir = t.testdir();
    await cp(fixture("abandoned.json"), join(dataDir, "member/abandoned.json"));
    t.strictSame(readAbandonedMark(dataDir, { platform }), abandonedMark);
    t.strictSame(parseGuardMemory(readFileSync(fixture("guard-memory.json"), "utf8")), guardMemory);
  });

  t.test(`${version}: lasting.json`, async (t) => {
    const paths = clusterPaths(t.testdir({ run: {} }));
    const recorded = readFileSync(fixture("lasting.json"), "utf8");
    // It counts only in the boot and the directory that it names.
    const here = recorded.replace(/(?<="origin":")[\da-f-]+ \d+/, `${bootIdOf(platform)} ${statSync(paths.root).ino}`);
    await writeFile(join(paths.run, "lasting.json"), here);
    t.match(readLastingRecord(platform, paths), { name: "guard", fingerprint: String, child: { pid: Number } });
  });

  t.test(
    `${version}: histories, their segments, member/history and the marks of volumes`,
    { timeout, skip },
    async (t) => {
      const server = await TestHost.create(serverShape);
      t.teardown(() => server.destroy());
      await mkdir(server.dataDir, { mode: 0o700 });
      await runCommand("tar", ["-xzf", fixture("histories.tar.gz"), "-C", server.dataDir], {
        platform: systemPlatform,
      });
      const backups = join(server.folder, "old");
      await cp(join(server.dataDir, "snapshots"), backups, { recursive: true });

      const files = globSync("histories/*", { cwd: backups }).map(parseHistoryFileName);
      t.strictSame(new Set(files.map((file) => file?.kind)), new Set(["notice", "link"]));
      const segments = globSync("changes/*", { cwd: backups }).map(parseSegmentName);
      t.ok(segments.length > 0 && segments.every((segment) => segment?.digest !== undefined), "segments of version 2");
      const link = files.find((file) => file?.kind === "link");
      const get = (name: string, ...flags: string[]) =>
        server.try("snapshot", "get", "old", "configmap", name, "--latest", "--key-file=data/recovery.key", ...flags);
      t.match(await get("second-history"), { exitCode: 0 }, "the link names the later history, whose changes replay");
      t.match(await get("first-history"), { exitCode: 1 }, "which has nothing of the abandoned one");
      t.match(await get("first-history", `--history=${link?.earlier}`), { exitCode: 0 });

      const history = new HistoryFile(platform, join(server.dataDir, "store/member/history"));
      const runs = async () => (await history.read()).runs.map(({ id }) => id);
      const recordedRuns = await runs();
      await server.start("server");
      t.ok(recordedRuns.length > 0, "member/history is read");
      t.strictSame((await runs()).slice(0, recordedRuns.length), recordedRuns, "and continued");
      const { items } = JSON.parse(await server.kubectl("get", "pv", "-o", "json")) as { items: PersistentVolume[] };
      t.strictSame(items.map(directoryStateOf), ["expected"]);
    },
  );
}
