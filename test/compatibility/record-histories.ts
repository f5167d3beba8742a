// Records a server with node failover and a local-path volume, after a restore: two histories with their notices, link
// and segments, `member/history`, the marks of the volume, and lasting.json. Its keys were never used elsewhere.
import { copyFileSync, globSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { patienceMs, TestHost } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import { serverShape } from "./host-fixture.ts";

const claim = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } },
};
const pod = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "db" },
  spec: {
    containers: [{ name: "db", image: "example.test/db:1", volumeMounts: [{ name: "data", mountPath: "/data" }] }],
    volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
  },
};

export async function recordHistories(checkout: string, out: string): Promise<void> {
  const server = await TestHost.create({ ...serverShape, program: triarchProgram(checkout) });
  const awaitFile = (pattern: string) =>
    until(pattern, patienceMs, async () => globSync(join(server.dataDir, pattern))[0]);
  try {
    await server.start("server", "--cluster-init", "--worker", "--node-failover=10s", ...server.onLoopback);
    await awaitFile("snapshots/*.db*");
    writeFileSync(
      join(server.folder, "db.json"),
      JSON.stringify({ apiVersion: "v1", kind: "List", items: [claim, pod] }),
    );
    await server.kubectl("create", "-f", "db.json");
    await server.kubectl("wait", "--for=condition=Ready", "--timeout=100s", "pod/db");
    await server.triarch("snapshot", "save", "snapshot.db");
    await server.kubectl("create", "configmap", "first-history");
    await server.triarch("recovery-key", "export", "recovery.key");
    await server.stop();

    await server.triarch("snapshot", "restore", "snapshot.db");
    await server.start("server");
    await awaitFile("snapshots/histories/*-after-*");
    await until("a backup", patienceMs, async () => /restorable/.exec(await server.triarch("status"))?.[0]);
    await server.kubectl("create", "configmap", "second-history");
    copyFileSync(await awaitFile("run/lasting.json"), join(out, "lasting.json"));
    await server.stop();

    const stored = ["host.json", "store", "snapshots", "pki/keyring.json", "pki/ledger.json"];
    const content = ["-C", server.dataDir, ...stored, "-C", server.folder, "recovery.key"];
    await runCommand("tar", ["-czf", join(out, "histories.tar.gz"), "--exclude=LOG*", ...content], {
      platform: systemPlatform,
    });
  } finally {
    await server.destroy();
  }
}
