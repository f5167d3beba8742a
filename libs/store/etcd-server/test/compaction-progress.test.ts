import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { utf8 } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { CompactionProgressFile } from "../src/server/compaction-progress.ts";
import { startStore } from "./start-store.ts";

t.test("a member that never runs for a whole period still compacts", async (t) => {
  const dataDir = t.testdir({});
  const key = utf8("k");
  let compacted = false;
  for (let start = 0; start < 40 && !compacted; start++) {
    const running = await startStore({
      name: "m1",
      dataDir,
      clusterToken: "test",
      initialMembers: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }],
      listenPeer: { host: "127.0.0.1", port: 0 },
      timing: { tickMs: 10 },
      autoCompaction: { mode: "periodic", retentionMs: 2_000 },
      logger: silentLogger,
      onFatal: (error) => t.fail("fatal", { error }),
    });
    await running.server.readBarrier();
    for (let i = 0; i < 2; i++) await running.server.put({ key, value: key });
    await delay(450);
    compacted = await running.server.range({ key, revision: 2 }).then(
      () => false,
      (error: Error) => error.message.includes("compacted"),
    );
    await running.close();
  }
  t.ok(compacted);
});

t.test("a file that is damaged, newer or ahead of the store is ignored", async (t) => {
  const path = join(t.testdir({}), "compaction.json");
  const file = new CompactionProgressFile(systemPlatform, path, silentLogger);
  const progress = { retentionMs: 60_000, dueInMs: 6_000, revisions: [3, 7] };
  t.equal(file.read(7), undefined, "missing");
  file.save(progress);
  await file.close();
  t.strictSame(file.read(7), progress);
  t.equal(file.read(6), undefined, "ahead");
  const text = readFileSync(path, "utf8");
  for (const bad of ["", "null", text.slice(0, -2), text.replace(":1,", ":2,"), text.replace("6000,", '"soon",')]) {
    writeFileSync(path, bad);
    t.equal(file.read(7), undefined, bad);
  }
});
