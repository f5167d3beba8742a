// A claim whose data is missing gets an empty volume only from the command that `status` prints.
import { existsSync } from "node:fs";
import { readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { localPathNode, type PersistentVolume, type PersistentVolumeClaim, type Pod } from "@triarch/apimachinery";
import { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

const patienceMs = 90_000;
t.setTimeout(480_000);
const cluster = await TestCluster.create({ runtime: "hollow", basePort: 26_400, masters: 1, workers: 2 });
t.teardown(() => cluster.destroy());
await cluster.up();
const kubectl = (command: string): Promise<string> => cluster.mustKubectl(command.split(" "));
const accept = (...flags: string[]) => cluster.triarch(["volume", "accept-empty", "default/data-db-0", ...flags]);
const problem = async () => (await cluster.status()).problems.find((line) => line.includes("default/data-db-0"));
const pod = () => cluster.get<Pod>("pod", "db-0");

async function volume() {
  const { spec } = await cluster.get<PersistentVolumeClaim>("pvc", "data-db-0");
  const stored = await cluster.get<PersistentVolume>("pv", spec!.volumeName!);
  return { name: spec!.volumeName!, node: localPathNode(stored)!, path: stored.spec!.local!.path };
}

function runsOn(node?: string): Promise<true> {
  return until("the pod to run", patienceMs, async () => {
    const { spec, status } = await pod();
    return (status?.phase === "Running" && (node ?? spec?.nodeName) === spec?.nodeName) || undefined;
  });
}

/** Replaces the pod. @returns the line of `status`, once the new pod has failed to start */
async function waitingPod(): Promise<string> {
  await kubectl("delete pod db-0");
  await until("the pod's event", patienceMs, async () => {
    const events = await kubectl(`get events --field-selector involvedObject.uid=${(await pod()).metadata?.uid}`);
    return /FailedMount.*accept-empty default.data-db-0/.test(events) || undefined;
  });
  return until("the problem", patienceMs, problem);
}

/** The kubelet of a deleted Node would register it again. */
async function forbidNewNodes(): Promise<void> {
  const [policy, node] = [cluster.file("policy.yaml"), cluster.file("node.yaml")];
  const head = "apiVersion: admissionregistration.k8s.io/v1, metadata: {name: no-nodes}";
  const rule = "{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [nodes]}";
  await writeFile(
    policy,
    `---
{${head}, kind: ValidatingAdmissionPolicy, spec: {matchConstraints: {resourceRules: [${rule}]}, validations: [{expression: 'false'}]}}
---
{${head}, kind: ValidatingAdmissionPolicyBinding, spec: {policyName: no-nodes, validationActions: [Deny]}}`,
  );
  await writeFile(node, "apiVersion: v1\nkind: Node\nmetadata: {name: new}");
  await kubectl(`apply -f ${policy}`);
  await until("the policy to apply", patienceMs, async () => {
    const { stderr } = await cluster.kubectl(["create", "-f", node, "--dry-run=server"]);
    return stderr.includes("no-nodes") || undefined;
  });
}

await writeFile(
  cluster.file("db.yaml"),
  `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {terminationGracePeriodSeconds: 0, containers: [{name: db, image: db, volumeMounts: [{name: data, mountPath: /data}]}]}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]`,
);
await kubectl(`apply -f ${cluster.file("db.yaml")}`);
await runsOn();
const first = await volume();
const other = first.node === "w1" ? "w2" : "w1";

t.test("a pod waits for its directory, and starts with its data when that is back", async (t) => {
  await writeFile(join(first.path, "file"), "rows");
  t.match(await accept(), { exitCode: 1, stderr: /reports no missing directory/ });
  await rename(first.path, cluster.file("disk"));
  t.match(await waitingPod(), "`triarch volume accept-empty default/data-db-0`");
  t.match(await kubectl("get events --field-selector reason=VolumeMissing"), "persistentvolumeclaim/data-db-0");
  t.same([(await pod()).status?.phase, existsSync(first.path)], ["Pending", false]);
  await rename(cluster.file("disk"), first.path);
  await runsOn(first.node);
  await until("the problem to end", patienceMs, async () => (await problem()) === undefined || undefined);
  t.equal(await readFile(join(first.path, "file"), "utf8"), "rows");
});

t.test("neither a node nor the namespace's administrator can request a directory", async (t) => {
  await kubectl("create rolebinding tenant --clusterrole admin --user tenant");
  for (const caller of [["--as=tenant"], [`--as=system:node:${first.node}`, "--as-group=system:nodes"]]) {
    const request = ["annotate", "pv", first.name, "--overwrite", "triarch.dev/directory=requested"];
    t.match(await cluster.kubectl([...request, ...caller]), { exitCode: 1, stderr: /forbidden/ });
  }
});

t.test("an acceptance may be repeated, and does not cover a later loss", async (t) => {
  await rm(first.path, { recursive: true });
  await waitingPod();
  t.match(await accept(), { exitCode: 0, stdout: `has a directory on ${first.node}` });
  t.same(await readdir(first.path), []);
  t.match(await accept(), { exitCode: 0, stdout: "Nothing was changed" });
  await runsOn(first.node);
  const elsewhere = JSON.stringify({ spec: { local: { path: "/elsewhere" } } });
  await t.rejects(kubectl(`patch pv ${first.name} -p ${elsewhere}`), /immutable/);
  await rm(first.path, { recursive: true });
  await waitingPod();
  t.notOk(existsSync(first.path));
});

t.test("a claim moves to another node with its pod", async (t) => {
  t.match(await accept("--node", "unknown"), { exitCode: 1, stderr: /there is no node unknown/ });
  t.match(await accept("--node", other), { exitCode: 0 });
  await runsOn(other);
  const moved = await volume();
  t.same([moved.name, moved.node, await readdir(moved.path), existsSync(first.path)], [first.name, other, [], false]);
});

t.test("a claim moves off a node that is gone for good, whose data stays where it is", async (t) => {
  const { path } = await volume();
  await writeFile(join(path, "file"), "rows");
  await forbidNewNodes();
  await kubectl(`delete node ${other}`);
  t.match(await until("the problem", patienceMs, problem), "default/data-db-0 --node NODE`");
  t.match(await accept("--node", first.node), { exitCode: 0 });
  await runsOn(first.node);
  t.equal(await readFile(join(path, "file"), "utf8"), "rows");
});
