// `triarch config` beyond config-rollout.long.ts: encryption keys under load, and a local cluster.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { TestCluster } from "../support/cluster.ts";
import { needsKubectl } from "../support/requirements.ts";
import { startLoopbackCluster } from "./loopback-cluster.ts";
import { healthy } from "./servers.ts";
import { startWriter } from "./writer.ts";

const options = { timeout: 600_000, skip: await needsKubectl() };
const secretbox = { secretbox: { keys: [{ name: "k1", secret: btoa("k".repeat(32)) }] } };
const identity = { identity: {} };

t.setTimeout(2 * options.timeout);
t.test("encryption is enabled on three servers under load", options, async (t) => {
  const { s1, s2, s3 } = await startLoopbackCluster(t, "127.0.84");
  const writer = startWriter(s1.kubeconfig);
  t.teardown(() => writer.stop());
  for (const providers of [
    [identity, secretbox],
    [secretbox, identity],
  ]) {
    const resources = [{ resources: ["secrets"], providers }];
    const configuration = { apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources };
    await writeFile(join(s1.folder, "keys.json"), JSON.stringify(configuration));
    await s1.triarch("config", "set", "encryption-provider-config", "keys.json");
    await writer.progress();
  }
  const { acknowledged } = await writer.stop();
  const stored = (await s3.kubectl("get", "configmaps", "-o", "name")).split("\n");
  const lost = acknowledged.filter((name) => !stored.includes(name));
  t.same(lost, []);

  await s2.kubectl("create", "secret", "generic", "hidden", "--from-literal=password=swordfish");
  t.equal(await s3.kubectl("get", "secret", "hidden", "-o", "jsonpath={.data.password}"), btoa("swordfish"));
  await s1.triarch("snapshot", "save", "s.db");
  const snapshot = await readFile(join(s1.folder, "s.db"), "latin1");
  t.same([snapshot.includes("k8s:enc:secretbox:v1:k1:"), snapshot.includes(btoa("swordfish"))], [true, false]);
  t.notMatch(await s1.kubectl("get", "cluster,hosts", "-o", "json"), btoa("k".repeat(32)), "no object has the key");
  await t.resolves(healthy(s2, 3));
});

t.test("a local cluster applies a setting, and rolls back a broken one", options, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 22_600, workers: 1 });
  t.teardown(() => cluster.destroy());
  await cluster.up();
  await cluster.mustTriarch(["config", "set", "timing", "fast"]);
  const tolerations = ["run", "p", "--image=x", "--dry-run=server", "-o", "jsonpath={..tolerationSeconds}"];
  t.equal(await cluster.mustKubectl(tolerations), "10 10");

  await writeFile(cluster.file("invalid.yaml"), "kind: Nonsense\n");
  const broken = await cluster.triarch(["config", "set", "audit-policy-file", cluster.file("invalid.yaml")]);
  t.match(broken, { exitCode: 1, stderr: /rolled back/ });
  t.same((await cluster.status()).problems, []);
  await cluster.mustTriarch(["down"]);
  await cluster.up();
  t.equal(await cluster.mustKubectl(tolerations), "10 10", "the setting is kept");
});
