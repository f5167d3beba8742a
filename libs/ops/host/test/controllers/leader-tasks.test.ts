// The leader's real tasks, pass by pass, with changes of leader and failing requests between the passes.
import t from "tap";
import {
  copyReportAnnotation,
  handoverRequestOf,
  localPath,
  volumeAnnotations,
  withHolding,
  type Node,
} from "@triarch/apimachinery";
import { clusterControllers } from "@triarch/auth";
import { type ClusterObject, type DrillObject, HostRegistry, recordSecret } from "@triarch/cluster-api";
import { type NodePool, storeOwner } from "@triarch/plans";
import { backupKeys, encodeRecord, policyOfSpec, lastSnapshotKey, snapshotScheduleKey } from "@triarch/backups";
import "../../src/controllers/pools/node-pools.ts"; // Loaded ahead, so that a sync beside the passes does not wait for the disk.
import { Leader, memberOf, startedLeader } from "./support/leader.ts";

const ready = { status: { conditions: [{ type: "Ready", status: "True" }] } };
const failing = (pattern: RegExp, statusCode: number) => (request: string) =>
  pattern.test(request) ? statusCode : undefined;

function addServerRecord({ api }: Leader, name: string): void {
  const secret = recordSecret({ name, role: "server", address: `192.0.2.${name.slice(1)}`, secretHash: "hash" });
  api.put(`secrets/${secret.metadata?.name}`, secret);
  api.put(`nodes/${name}`, ready);
}

t.test("a new cluster gets its objects and a recovery key, and then writes nothing", async (t) => {
  const leader = new Leader();
  leader.api.fault = failing(/ clusters/, 404);
  await leader.run(2);
  leader.api.fault = () => undefined;
  await leader.run(3);
  t.has(leader.api.get("clusters/default"), {
    status: { voters: 3, readyVoters: 3, failuresTolerated: 1, leader: "s1" },
  });
  t.strictSame(
    leader.api.list("hosts").map(({ metadata }) => metadata?.name),
    ["s1", "s2", "s3"],
  );
  t.ok(leader.keyring.recovery);
  const { length } = leader.api.writes;
  await leader.run(60);
  t.strictSame(leader.api.writes.slice(length), []);
  t.strictSame(leader.log, []);
});

t.test("the volume key is created on request, and named only when a quorum of the servers has it", async (t) => {
  const leader = await startedLeader();
  await leader.run(15);
  t.equal(leader.keyring.volumeKeys, undefined);
  for (const name of ["s2", "s3"]) leader.reported.set(name, { installed: leader.report(name).installed });
  leader.records.set(backupKeys.volumeKey, encodeRecord({}));
  await leader.run(15);
  const [key] = leader.keyring.volumeKeys ?? [];
  t.same(leader.records.get(backupKeys.volumeKey), encodeRecord({}));
  leader.reported.delete("s2");
  leader.restart();
  await leader.run(5);
  t.same(leader.records.get(backupKeys.volumeKey), encodeRecord({ name: key?.name }));
  t.equal(leader.keyring.volumeKeys?.length, 1);
  t.notOk(leader.api.get<ClusterObject>("clusters/default")?.status?.backup?.awaitsVolumeKey);
});

t.test("the recovery keys that 0.4.0 replaced are retired, as far as the log proves it", async (t) => {
  const [former = "", current = "", later = ""] = ["a", "c", "d"].map((letter) => `age1${letter.repeat(58)}`);
  const leader = await startedLeader();
  leader.supervisorLog = [former, former, current, later]
    .map((key) => `admin exported the recovery key ${key}`)
    // The lines from after an upgrade are JSON.
    .map((msg, index) => (index < 2 ? msg : JSON.stringify({ level: "info", msg })))
    .join("\n");
  leader.keyring = { ...leader.keyring, recovery: { version: 4, recipient: current, isExported: true } };
  await leader.run(10);
  t.strictSame(leader.keyring.recovery, { version: 5, recipient: current, isExported: true, retired: [former] });
});

t.test("a rotation finishes although the leader changes every 30 s", async (t) => {
  const leader = await startedLeader();
  leader.request("rotation", { id: "r1", keys: ["ca", "secrets"] });
  for (let term = 0; term < 4; term++) {
    await leader.run(30);
    leader.restart();
  }
  t.has(leader.progress("rotation"), { id: "r1", phase: "complete" });
  t.strictSame(
    leader.log,
    ["trust", "issue", "retire"].map((phase) => `rotating ca, secrets: phase ${phase}`),
  );
});

t.test("a 404 to the write of its progress keeps a rotation from beginning", async (t) => {
  const leader = await startedLeader();
  leader.request("rotation", { id: "r1", keys: ["secrets"] });
  leader.api.fault = failing(/^PUT clusters/, 404);
  await leader.run(5);
  t.equal(leader.keyring.rotation, undefined);
  t.strictSame(leader.log, ["rotation failed; retrying: PUT clusters/default/status: 404"]);
});

t.test("a rotation of the CA waits for an agent that is off, also while Hosts are not served", async (t) => {
  const leader = await startedLeader();
  leader.api.put("nodes/a1", {});
  leader.api.put("hosts/a1", { status: { role: "agent", trust: "old" } });
  leader.request("rotation", { id: "r1", keys: ["ca"] });
  await leader.run(30);
  t.has(leader.progress("rotation"), { phase: "trust", waitingFor: [{ kind: "agent", name: "a1" }] });
  leader.api.fault = failing(/^GET hosts$/, 404);
  await leader.run(60);
  t.equal(leader.keyring.rotation?.phase, "trust");
});

t.test("maintenance waits for a disruption budget, and uncordons afterwards", async (t) => {
  const leader = await startedLeader();
  const { api } = leader;
  api.put("nodes/s2", ready);
  api.put("pods/web", { metadata: { namespace: "default" }, spec: { nodeName: "s2" } });
  api.put("pods/other", { metadata: { namespace: "default" }, spec: { nodeName: "s3" } });
  api.fault = failing(/eviction/, 429);
  leader.request("maintenance", { hosts: [{ name: "s2", id: "m1" }] });
  await leader.run(10);
  t.match(leader.progress("maintenance"), { hosts: [{ phase: "Draining", message: /1 pod remains: default\/web/ }] });
  api.fault = () => undefined;
  leader.restart();
  await leader.run(10);
  t.has(leader.progress("maintenance"), { hosts: [{ phase: "Drained" }] });
  t.strictSame(
    api.writes.filter(({ request }) => request.includes("pods")),
    [{ request: "POST pods/web/eviction", user: clusterControllers.maintenance }],
  );
  t.equal(api.get<Node>("nodes/s2")?.spec?.unschedulable, true);
  leader.request("maintenance", null);
  await leader.run(1);
  t.equal(api.get<Node>("nodes/s2")?.spec?.unschedulable, false);
});

t.test("maintenance holds a pod whose volume cannot follow, and moves an unused volume for a removal", async (t) => {
  const leader = await startedLeader();
  const { api } = leader;
  const able = { ...ready, metadata: { annotations: { [copyReportAnnotation]: "{}" } } };
  for (const name of ["s2", "s3"]) api.put(`nodes/${name}`, able);
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: "s2",
  };
  const spec = { claimRef: { namespace: "default", name: "data" } };
  const holding = { generation: 0, lagMs: 60_000, obstacle: { code: "noRoom", message: "s3 is full" } } as const;
  api.put(
    "persistentvolumes/pv",
    withHolding({ metadata: { annotations }, spec, status: { phase: "Bound" } }, holding),
  );
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  api.put("pods/db", { metadata: { namespace: "default" }, spec: { nodeName: "s2", volumes } });
  const after = async (request: object) => {
    leader.request("maintenance", { hosts: [{ name: "s2", ...request }] });
    await leader.run(10);
    return leader.progress("maintenance");
  };
  const held = {
    phase: "Draining",
    isBlocked: true,
    message: /default.db .default.data cannot move, because s3 is full/,
  };
  t.match(await after({ id: "m1" }), { hosts: [held] });
  t.ok(api.get("pods/db"));
  t.match(await after({ id: "m2", acceptsDowntime: true }), { hosts: [{ phase: "Drained" }] });
  t.match(await after({ id: "m3", movesAllVolumes: true }), {
    hosts: [{ phase: "Draining", message: /1 volume remains/ }],
  });
  t.match(handoverRequestOf(api.get("persistentvolumes/pv") ?? {}), { kind: "move" });
});

t.test("maintenance of the leader moves the leadership first", async (t) => {
  const leader = await startedLeader();
  leader.api.put("nodes/s1", ready);
  leader.request("maintenance", { hosts: [{ name: "s1", id: "m1" }] });
  await leader.run(1);
  t.strictSame(leader.effects, ["moveLeader 2"]);
  t.equal(leader.api.get<Node>("nodes/s1")?.spec, undefined);
});

t.test("a member that was removed with etcdctl loses its certificates, its record and its Node", async (t) => {
  const leader = await startedLeader();
  addServerRecord(leader, "s3");
  const entryOf = (name: string) => ({
    id: name,
    user: name,
    groups: [],
    issuedAtMs: 0,
    expiresAtMs: Infinity,
    issuerPin: "",
    server: { name, member: storeOwner(memberOf(name)) },
  });
  leader.ledger = leader.voters.map(entryOf);
  leader.voters = ["s1", "s2"];
  const revoked = () => leader.ledger.filter(({ isRemoved }) => isRemoved).map(({ id }) => id);
  await leader.run(1);
  t.strictSame(revoked(), [], "one pass cannot tell it from a new learner");
  await leader.run(5);
  t.strictSame(revoked(), ["s3"]);
  t.ok(leader.api.get("nodes/s3"), "it may still return as another member");
  await leader.run(10);
  t.equal(leader.api.get("nodes/s3"), undefined);
  const record = await new HostRegistry(leader.api.client(undefined)).get("s3");
  t.has(record, { role: "agent", nodeUid: "" }, "the form of a revoked record");
});

t.test("a standby replaces a voter once that has been down for server-replace-after", async (t) => {
  const leader = await startedLeader({ "server-replace-after": "1m" });
  addServerRecord(leader, "s3");
  leader.standbys = ["s4"];
  leader.silent = ["s3"];
  await leader.run(55);
  t.strictSame(leader.effects, []);
  await leader.run(20);
  t.strictSame(leader.effects, ["memberReplace 3 by 4"]);
  t.equal(leader.api.get("nodes/s3"), undefined);
});

t.test("an upgrade does not take agents for removed while Hosts are not served", async (t) => {
  const leader = await startedLeader();
  leader.api.put("hosts/a1", {
    status: { role: "agent", state: "Ready", version: "0.3.0", installedVersion: "0.4.0" },
  });
  leader.api.fault = failing(/^GET hosts$/, 404);
  leader.request("upgrade", { id: "u1", version: "0.4.0", hosts: ["s1", "s2", "s3", "a1"], timeoutMs: 600_000 });
  await leader.run(10);
  t.strictSame(leader.log, ["upgrade failed; retrying: GET hosts: 404"]);
  leader.api.fault = () => undefined;
  await leader.run(10);
  t.has(leader.progress("upgrade"), { phase: "Progressing", turn: "a1" });
});

t.test("a scheduled drill starts once in its window, across changes of leader", async (t) => {
  const leader = await startedLeader();
  leader.api.put("drills/leader-kill", { spec: { schedule: "1 0 * * *" } });
  for (let term = 0; term < 6; term++) {
    await leader.run(20);
    leader.restart();
  }
  t.strictSame(leader.effects, ["drill leader-kill"]);
  t.has(
    leader.api.get<DrillObject>("drills/leader-kill")?.status?.history,
    [{ result: "failed" }],
    "it recorded no result itself",
  );
  t.equal(leader.progress("drill"), undefined);
});

t.test("the backup policy's drill runs at its interval, and one that stores no result has failed", async (t) => {
  const leader = await startedLeader();
  leader.records.set(snapshotScheduleKey, encodeRecord(policyOfSpec({ drillEvery: "5m" }, "/snapshots")));
  await leader.run(30);
  t.strictSame(leader.effects, [], "there is no snapshot yet");
  leader.records.set(lastSnapshotKey, encodeRecord({ atMs: 1, goodAtMs: 1, member: "s1" }));
  for (let term = 0; term < 4; term++) {
    await leader.run(60);
    leader.restart();
  }
  t.strictSame(leader.effects, ["drill point-in-time-restore"]);
  t.has(leader.api.get<DrillObject>("drills/point-in-time-restore")?.status?.history, [{ result: "failed" }]);
  t.match(JSON.parse(Buffer.from(leader.records.get(backupKeys.drill)!).toString()), {
    passed: false,
    detail: /did not finish/,
  });
  await leader.run(100);
  t.equal(leader.effects.length, 2);
});

t.test("a drill whose object is deleted as its window opens does not start", async (t) => {
  const leader = await startedLeader();
  leader.api.put("drills/leader-kill", { spec: { schedule: "1 0 * * *" } });
  await leader.run(30);
  leader.api.fault = (request) => void (request.startsWith("PUT drills") && leader.api.delete("drills/leader-kill"));
  await leader.run(60);
  t.equal(leader.api.get("drills/leader-kill"), undefined);
  t.strictSame(leader.effects, []);
});

t.test("a pool creates a machine, deletes its token once it is ready, and removes it again", async (t) => {
  const leader = await startedLeader();
  const { api } = leader;
  api.put("nodepools/web", {
    metadata: { generation: 1 },
    spec: { size: 1, provider: { type: "exec", name: "cloud" } },
  });
  await leader.run(10);
  const [name, ...more] = leader.machines;
  t.strictSame(more, []);
  t.equal(api.list("secrets").length, 1);
  api.put(`nodes/${name}`, ready);
  await leader.run(10);
  t.has(api.get<NodePool>("nodepools/web")?.status, { ready: 1, machines: [{ name, phase: "Ready" }] });
  t.strictSame(api.list("secrets"), []);
  api.put("nodepools/web", { metadata: { generation: 2 }, spec: { size: 0 } });
  await leader.run(30);
  t.strictSame([...leader.machines, ...api.list("nodes")], []);
});
