import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { clearedCondition, type Pod } from "@triarch/apimachinery";
import { challengeCondition, disruptionReason, formatPermit, parseLocalPods, parsePodChoices } from "@triarch/failover";
import { bootIdOf, liveFolderOf, LiveFiles } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { FenceChallenges } from "../src/pods/fence-challenges.ts";
import { fenceAnnotationProblem, fenceStopConditions } from "../src/pods/fence-stop.ts";
import { PodFence, type PodFenceOptions } from "../src/pods/pod-fence.ts";

function podOf(uid: string, kind: string, spec: object = {}): Pod {
  const ownerReferences = [{ apiVersion: "apps/v1", kind, name: "owner", uid: "1", controller: true }];
  return { metadata: { name: uid, uid, ownerReferences }, spec: { containers: [], ...spec } };
}

/** @param stored what the API returns for a claim */
function fenceOf(t: Test, stored: Pod | Error = {}) {
  // The copy on disk is written in the background, and must not outlive the test.
  const guardDir = join(t.testdir({ file: "" }), "file", "guard");
  const liveFolder = liveFolderOf(systemPlatform, guardDir);
  rmSync(liveFolder, { recursive: true, force: true });
  t.teardown(() => rmSync(liveFolder, { recursive: true, force: true }));
  const volumes = { hasSynced: false, lister: { byIndex: () => [] } };
  const logger = createLogger({ component: "test", levels: "silent" }, { platform: systemPlatform });
  const options = {
    guardDir,
    volumes,
    logger,
    client: { patch: () => (stored instanceof Error ? Promise.reject(stored) : Promise.resolve(stored)) },
  };
  const fence = new PodFence(systemPlatform, options as unknown as PodFenceOptions);
  t.teardown(() => fence.close());
  const file = join(liveFolder, "pods.json");
  const permit = (fields: object) =>
    new LiveFiles(systemPlatform, guardDir, ["permit.json"]).write(
      "permit.json",
      formatPermit({ bootId: bootIdOf(systemPlatform), standing: "free", ...fields }),
    );
  permit({ epoch: "second" });
  const listed = () => existsSync(file) && Object.fromEntries(parsePodChoices(readFileSync(file, "utf8")) ?? []);
  return { fence, file, volumes, listed, permit, local: () => parseLocalPods(readFileSync(file, "utf8")) };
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

t.test("a claim that fails is named as the reason", async (t) => {
  const { fence } = fenceOf(t, new Error("database space exceeded"));
  fence.obstacleTo(podOf("db", "StatefulSet"));
  await systemPlatform.timers.nextTurn();
  t.match(fence.obstacleTo(podOf("db", "StatefulSet")), /cannot write to it: database space exceeded/);
});

t.test("at a shutdown a fenced pod keeps its own grace, up to 30 s", async (t) => {
  const { fence } = fenceOf(t);
  const pods = [
    podOf("quick", "StatefulSet", { terminationGracePeriodSeconds: 5 }),
    podOf("slow", "StatefulSet", { terminationGracePeriodSeconds: 1_800 }),
    podOf("web", "ReplicaSet"),
  ];
  for (const pod of pods) fence.obstacleTo(pod);
  t.same(
    ["quick", "slow", "web"].map((uid) => fence.shutdownGraceSeconds(uid)),
    [5, 30, 0],
  );
});

t.test("a single writer first starts when it is cleared, whether or not it can move", async (t) => {
  const { fence, volumes, permit } = fenceOf(t);
  const claims = [{ name: "v", persistentVolumeClaim: { claimName: "data" } }];
  const obstacle = (status: object) =>
    fence.obstacleTo({ ...podOf("writer", "DaemonSet", { volumes: claims }), status });
  volumes.hasSynced = true;
  permit({ isGated: true });
  t.match(obstacle({}), /another node may still write/);
  t.match(obstacle({ conditions: [{ type: clearedCondition, status: "False" }] }), /another node may still write/);
  t.equal(obstacle({ conditions: [{ type: clearedCondition, status: "True" }] }), undefined);
  t.equal(
    obstacle({ containerStatuses: [{ lastState: { terminated: {} } }] }),
    undefined,
    "a restart needs no controller",
  );
  permit({ isGated: false });
  t.equal(obstacle({}), undefined, "no controller clears pods");
});

t.test("a challenge gets its response only after the runtime has given its own", async (t) => {
  const [runtimeCall, patches] = [Promise.withResolvers(), [] as object[]];
  const client = { patch: async (_ref: object, _key: object, patch: object) => patches.push(patch) };
  const challenges = new FenceChallenges({ client, runtime: { getPod: () => runtimeCall.promise } } as never);
  const done = challenges.respond({
    status: { conditions: [{ type: challengeCondition, status: "Unknown", message: "7" }] },
  });
  await systemPlatform.timers.nextTurn();
  t.same(patches, []);
  runtimeCall.resolve(undefined);
  await done;
  t.match(patches, [{ status: { conditions: [{ status: "True", message: "7" }] } }]);
});

t.test("a pod with local data is named for status, unless it is fenced in place", async (t) => {
  const { fence, listed, local } = fenceOf(t);
  const db = podOf("db", "StatefulSet", { volumes: [{ name: "v", hostPath: { path: "/data" } }] });
  const annotated = (value: string) => ({
    ...db,
    metadata: { ...db.metadata, annotations: { "triarch.dev/fence": value } },
  });
  fence.follow([db], () => true);
  fence.obstacleTo(db);
  t.same([listed(), local()], [{ db: "kept" }, ["db"]]);
  fence.obstacleTo(annotated("in-place"));
  t.same([listed(), local()], [{ db: "fenced" }, []]);
  t.match(fenceAnnotationProblem(annotated("true"), { hasGuard: true }), /its only value is in-place/);
  t.match(fenceAnnotationProblem(annotated("in-place"), { hasGuard: false }), /without the setting/);
});

t.test("the pod of a finished Job is no longer named", async (t) => {
  const { fence, local } = fenceOf(t);
  const job = podOf("dump", "Job", { volumes: [{ name: "v", hostPath: { path: "/data" } }] });
  fence.follow([job], () => true);
  fence.obstacleTo(job);
  t.same(local(), ["dump"]);
  fence.follow([{ ...job, status: { phase: "Succeeded" } }], () => true);
  t.same(local(), []);
});

t.test("a pod that the guard has killed is a disruption until it runs again, and gets an event", async (t) => {
  const { fence, permit } = fenceOf(t);
  const reported = Promise.withResolvers<void>();
  const hasKilled = (startedAtMs: number, finishedAtMs: number) =>
    fence.hasKilled(
      "db",
      [{ state: { kind: "exited", exitCode: 137, startedAtMs, finishedAtMs } } as never],
      reported.resolve,
    );
  permit({ killedAtMs: 100_000 });
  fence.obstacleTo(podOf("db", "StatefulSet"));
  t.same([hasKilled(0, 90_000), hasKilled(105_000, 106_000), hasKilled(0, 100_050)], [false, false, true]);
  await t.resolves(reported.promise);
  const stopped = { isStopped: true, isRunning: false };
  const conditions = fenceStopConditions({}, stopped);
  t.match(conditions, [{ type: "DisruptionTarget", status: "True" }]);
  t.match(fenceStopConditions({ status: { conditions } }, { isStopped: false, isRunning: true }), [
    { status: "False" },
  ]);
  const evicted = { status: { conditions: [{ ...conditions[0]!, message: "evicted" }] } };
  t.same(fenceStopConditions(evicted, stopped), []);
});

t.test("while the list cannot be written, only a pod that it lacks is held", async (t) => {
  const { fence, file, permit } = fenceOf(t);
  const db = podOf("db", "StatefulSet");
  permit({});
  fence.follow([db], () => true);
  mkdirSync(`${file}.new`);
  t.equal(fence.obstacleTo(podOf("short", "StatefulSet")), undefined, "a list that fits its page is overwritten");
  t.match(fence.obstacleTo(podOf("long".repeat(1_024), "StatefulSet")), /cannot be told of it/);
  t.equal(fence.obstacleTo(db), undefined);
});
