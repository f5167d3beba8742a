import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { utf8 } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { createRegistry } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { unpackSnapshot } from "@triarch/backups";
import { restoreMember } from "../src/index.ts";
import { LocalCluster } from "./local-cluster.ts";
import { filesIn, resultFrom, setSchedule, wallClockOf } from "./scheduled-snapshots.ts";

t.setTimeout(60_000);

t.test("snapshots are encrypted; a failure is reported and deletes no older snapshot", async (t) => {
  const clock = new FakeClock(Date.UTC(2026, 10, 21));
  const registry = createRegistry("test");
  const cluster = await LocalCluster.start(t, 1, { clock: wallClockOf(clock), registry });
  const dir = t.testdirName;
  const keyFile = join(dir, "key");
  writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const { server } = await cluster.leader();
  await server.put({ key: utf8("/secret"), value: utf8("a very distinctive text") });
  const schedule = { intervalMs: 20_000, directory: join(dir, "backup"), keepCount: 5, keyFile };
  await setSchedule(server, schedule);
  const good = await resultFrom(server, clock.nowMs());
  t.match(good, { file: /\.db\.sealed$/ });
  t.notOk(readFileSync(good.file ?? "").includes("distinctive"));
  const into = { dataDir: join(dir, "restored"), members: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }] };
  const unpacking = { scratchDir: dir, sizeBytesMax: 1e9 };
  await t.rejects(unpackSnapshot(good.file ?? "", unpacking, { platform }), /--key-file/);
  const { file } = await unpackSnapshot(good.file ?? "", { ...unpacking, keyFile }, { platform });
  await restoreMember(platform, { ...into, file, clusterToken: "other" });

  await setSchedule(server, { ...schedule, keyFile: join(dir, "none") });
  clock.stepWallClock(20_000);
  const bad = await resultFrom(server, clock.nowMs());
  t.match(bad, { error: /key file cannot be read/, goodAtMs: good.atMs });
  const metrics = await registry.metrics();
  t.match(metrics, /triarch_store_snapshot_last_ok\{[^}]*\} 0/);
  t.match(metrics, new RegExp(`triarch_store_snapshot_last_success_timestamp_seconds\\{[^}]*\\} ${good.atMs / 1000}`));
  t.equal(filesIn(schedule.directory).length, 1);
  await cluster.close();
});
