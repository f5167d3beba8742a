// A deleted namespace comes back with its data, while the controllers and the garbage collector run.
import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import t from "tap";
import type { PersistentVolume, PersistentVolumeClaim, Secret } from "@triarch/apimachinery";
import { systemPlatform as platform } from "@triarch/platform";
import { restoreNamespace } from "@triarch/recovery";
import { TestCluster } from "../support/cluster.ts";
import { needsHelm } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { inventoryDefinition, Twin } from "./namespace-twins.ts";

t.setTimeout(480_000);
const cluster = await TestCluster.create({ runtime: "hollow", basePort: 20_400, masters: 1, workers: 1 });
t.teardown(() => cluster.destroy());
await cluster.up(["--load-balancer-pool=198.51.100.10-198.51.100.19"]);
const backup = cluster.file("s.db");
const shop = (command: string): Promise<string> => cluster.mustKubectl(["-n", "shop", ...command.split(" ")]);
const uidOf = (object: string): Promise<string> => shop(`get ${object} -o jsonpath={.metadata.uid}`);
const restore = () => cluster.triarch(["snapshot", "restore", backup, "--namespace", "shop"]);
const claims = ["data-db-0", "data-db-1"];

async function apply(manifest: string): Promise<void> {
  await writeFile(cluster.file("manifest.yaml"), manifest);
  await shop(`apply -f ${cluster.file("manifest.yaml")}`);
}

/** A file in the claim's volume, once the claim is bound. */
async function fileOf(claim: string): Promise<string> {
  const name = await until(`the volume of ${claim}`, 30_000, async () => {
    const { spec, status } = await cluster.get<PersistentVolumeClaim>("-n", "shop", "pvc", claim);
    return status?.phase === "Bound" ? spec?.volumeName : undefined;
  });
  return join((await cluster.get<PersistentVolume>("pv", name)).spec!.local!.path, "file");
}

async function interruptAfter(last: string, namespace = "shop", file = backup): Promise<void> {
  const stop = new AbortController();
  const options = { dataDir: cluster.dataDir, namespace };
  await restoreNamespace(file, options, ({ label }) => label === last && stop.abort(), {
    signal: stop.signal,
    platform,
  }).catch((error: unknown) => {
    if (error !== stop.signal.reason) throw error;
  });
}

await shop("create namespace shop");
await apply(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: databases.example.test}
spec:
  group: example.test
  scope: Namespaced
  names: {plural: databases, kind: Database}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {terminationGracePeriodSeconds: 0, containers: [{name: db, image: db}]}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
`);
await shop("wait crd/databases.example.test --for condition=Established");
await apply("apiVersion: example.test/v1\nkind: Database\nmetadata: {name: main}");
await apply(`
apiVersion: v1
kind: Secret
metadata:
  name: password
  ownerReferences: [{apiVersion: example.test/v1, kind: Database, name: main, controller: true, uid: ${await uidOf("database/main")}}]
stringData: {password: original}
`);
const files = await Promise.all(claims.map(fileOf));
for (const [i, file] of files.entries()) {
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, claims[i]!);
}
await shop('patch serviceaccount default -p {"imagePullSecrets":[{"name":"registry"}]}');
await cluster.mustTriarch(["snapshot", "save", backup]);

for (const interruptions of [[], ["namespaces/shop", "persistentvolumeclaims/data-db-0", "statefulsets.apps/db"]]) {
  t.test(`a restore with ${interruptions.length} interruptions brings back files, Secrets and owners`, async (t) => {
    await shop("delete namespace shop");
    for (const label of interruptions) await interruptAfter(label);
    const { exitCode, stdout, stderr } = await restore();
    t.equal(exitCode, 0, "it succeeds", { stdout, stderr });
    t.notMatch(stdout, "differs");
    t.match(stdout, /secrets\/password .*databases.example.test\/main created/s, "an operator finds its Secret");
    for (const claim of claims) t.equal(await readFile(await fileOf(claim), "utf8"), claim);
    const { metadata, data } = await cluster.get<Secret>("-n", "shop", "secret/password");
    t.same([metadata?.ownerReferences?.[0]?.uid, data], [await uidOf("database/main"), { password: btoa("original") }]);
    t.equal(await shop("get serviceaccount default -o jsonpath={.imagePullSecrets[0].name}"), "registry");
    t.notMatch(await shop("get namespaces,pv,pvc,secrets,controllerrevisions -o json"), "triarch.dev/restor");
  });
}

t.test("a replaced password is reported, and neither printed nor overwritten", async (t) => {
  await shop('patch secret password -p {"stringData":{"password":"generated"}}');
  await shop("create configmap later");
  const { exitCode, stdout } = await restore();
  t.equal(exitCode, 1);
  t.match(stdout, "secrets/password FAILED: differs from the backup: .data.password;");
  t.match(stdout, "configmaps/later differs: it is not in the backup");
  t.notMatch(stdout, btoa("original"));
  t.equal(await shop("get secret password -o jsonpath={.data.password}"), btoa("generated"));
});

t.test("a StatefulSet waits for its claims, and a claim whose data is gone waits for the operator", async (t) => {
  await rm(dirname(files[0]!), { recursive: true });
  await shop("delete namespace shop");
  await shop("create namespace shop");
  await shop("create quota few --hard persistentvolumeclaims=1");
  await shop("wait quota/few --for jsonpath={.status.used.persistentvolumeclaims}=0");
  const first = await restore();
  t.match(first.stdout, "data-db-0 created; FAILED: its pods wait, because node w1 does not have the data");
  t.match(first.stdout, "statefulsets.apps/db FAILED: held back until persistentvolumeclaims/data-db-1 exists");
  await shop("delete quota few");
  t.match(await restore(), { exitCode: 1, stdout: /data-db-0 exists; FAILED: .* accept-empty shop.data-db-0/ });
  t.notOk(existsSync(dirname(await fileOf("data-db-0"))));
  t.match(await cluster.triarch(["volume", "accept-empty", "shop/data-db-0"]), { exitCode: 0 });
  t.match((await restore()).stdout, /data-db-0 exists; its files were left as they are now.* --to-time 20\S+Z`$/m);
  t.ok(existsSync(dirname(await fileOf("data-db-0"))));
  t.notOk(existsSync(await fileOf("data-db-0")));
  t.equal(await readFile(await fileOf("data-db-1"), "utf8"), "data-db-1");
});

const twinOptions = { timeout: 240_000, skip: needsHelm("4") };
t.test(
  "the tools that own a restored namespace cannot tell it from one that was never deleted",
  twinOptions,
  async (t) => {
    const twins = [new Twin(cluster, "twin-restored"), new Twin(cluster, "twin-original")] as const;
    const [restored, original] = twins;
    const file = cluster.file("twins.db");
    const restoreTwin = () => cluster.triarch(["snapshot", "restore", file, "--namespace", restored.name]);
    await apply(inventoryDefinition);
    await shop("wait crd/inventories.example.test --for condition=Established");
    for (const twin of twins) {
      await twin.kubectl(`create namespace ${twin.name}`);
      await twin.deploy(1);
      await twin.operate();
    }
    const identity = await restored.identity();
    await cluster.mustTriarch(["snapshot", "save", file]);
    await restored.kubectl(`delete namespace ${restored.name}`);
    await interruptAfter("services/admin", restored.name, file);
    const result = await restoreTwin();
    t.match(result, { exitCode: 0 });
    t.notMatch(result.stdout, "differs");
    t.equal(await restored.identity(), identity, "the addresses, and the end of the Job");
    t.strictSame(await restored.content(), await original.content());
    t.strictSame(await restored.deploy(2), await original.deploy(2), "the next release prints the same");
    t.strictSame(await restored.content(), await original.content(), "and has the same effect");

    // The new Service gets the pool's first address, which was that of `web`.
    await restored.kubectl(`delete namespace ${restored.name}`);
    await original.kubectl("create service loadbalancer newcomer --tcp=443");
    await original.kubectl("wait service/newcomer --for=jsonpath={.status.loadBalancer.ingress[0].ip}=198.51.100.10");
    const taken = await restoreTwin();
    t.match(taken, {
      exitCode: 1,
      stdout: /services\/web FAILED.* had the address 198.51.100.10, and has 198.51.100.14/,
    });
    t.notMatch(taken.stdout, "services/admin FAILED");
  },
);
