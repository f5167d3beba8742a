import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { Pod } from "@triarch/apimachinery";
import { disruptionReason, formatPermit, parsePodChoices } from "@triarch/failover";
import { bootIdOf } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { PodFence, type PodFenceOptions } from "../src/pods/pod-fence.ts";

function podOf(uid: string, kind: string, spec: object = {}): Pod {
  const ownerReferences = [{ apiVersion: "apps/v1", kind, name: "owner", uid: "1", controller: true }];
  return { metadata: { name: uid, uid, ownerReferences }, spec: { containers: [], ...spec } };
}

/** @param stored what the API returns for a claim */
function fenceOf(t: Test, stored: Pod = {}) {
  const guardDir = t.testdir();
  const volumes = { hasSynced: false, lister: { byIndex: () => [] } };
  const logger = createLogger({ component: "test", levels: "silent" });
  const options = { guardDir, volumes, logger, client: { patch: async () => stored } };
  const fence = new PodFence(systemPlatform, options as unknown as PodFenceOptions);
  t.teardown(() => fence.close());
  const file = join(guardDir, "pods.json");
  const permit = formatPermit({ bootId: bootIdOf(systemPlatform), standing: "free", epoch: "second" });
  writeFileSync(join(guardDir, "permit.json"), permit);
  const listed = () => existsSync(file) && Object.fromEntries(parsePodChoices(readFileSync(file, "utf8")) ?? []);
  return { fence, volumes, listed };
}

t.test("the guard learns of the pods only when all are known", async (t) => {
  const { fence, volumes, listed } = fenceOf(t);
  const db = podOf("db", "StatefulSet");
  const pods = [
    db,
    podOf("web", "ReplicaSet"),
    podOf("writer", "ReplicaSet", { volumes: [{ name: "v", persistentVolumeClaim: { claimName: "data" } }] }),
    podOf("tolerant", "StatefulSet", { tolerations: [{ operator: "Exists" }] }),
  ];
  fence.obstacleTo(db);
  fence.follow(pods, () => true);
  t.equal(listed(), false, "a volume is not known yet");
  volumes.hasSynced = true;
  fence.follow(pods, () => true);
  t.same(listed(), { db: "fenced", web: "other", writer: "fenced", tolerant: "kept" });
});

t.test("a pod starts after a verdict only if the controller has not taken it", async (t) => {
  const taken = { type: "DisruptionTarget", status: "True", reason: disruptionReason };
  for (const [status, obstacle] of [
    [{ phase: "Running" }, undefined],
    [{ phase: "Failed" }, "it may have moved to another node"],
    [{ phase: "Running", conditions: [taken] }, "it may have moved to another node"],
  ] as const) {
    await t.test(JSON.stringify(status), async (t) => {
      const { fence } = fenceOf(t, { status });
      const db = podOf("db", "StatefulSet");
      t.equal(fence.obstacleTo(db), "it may have moved to another node", "until it is claimed");
      await systemPlatform.timers.nextTurn();
      t.equal(fence.obstacleTo(db), obstacle);
    });
  }
});
