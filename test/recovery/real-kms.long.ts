// Secrets under KMS v2 move from a real kube-apiserver to triarch and back. TRIARCH_KMS_ENDPOINT names a running plugin,
// such as Kubernetes' mock, to use in place of the test's own.
import { readFile, writeFile } from "node:fs/promises";
import t from "tap";
import { kmsConfiguration, TestKmsPlugin } from "../support/kms-plugin.ts";
import { until } from "../support/until.ts";
import { callApi, createPki, realPrograms, startKubernetes } from "./real-kubernetes.ts";
import { scratchCluster } from "./runbook.ts";

const timeout = 600_000;
t.setTimeout(timeout);
const programs = await realPrograms("1.34");
const secrets = "/api/v1/namespaces/default/secrets";
const data = { pin: btoa("swordfish") };

t.test("a snapshot with KMS envelopes", { timeout, skip: programs === undefined && "needs micromamba" }, async (t) => {
  const cluster = await scratchCluster(t, 23_800);
  const [pki, snapshot, configuration] = [cluster.file("pki"), cluster.file("s.db"), cluster.file("kms.json")];
  const plugin = new TestKmsPlugin(cluster.file("kms.sock"));
  await plugin.start();
  t.teardown(() => plugin.stop());
  await writeFile(configuration, kmsConfiguration(process.env["TRIARCH_KMS_ENDPOINT"] ?? plugin.endpoint));
  await createPki(pki);
  const flags = [`--encryption-provider-config=${configuration}`];

  await using source = await startKubernetes(programs!, { dataDir: cluster.file("etcd"), pki, flags });
  await until("a Secret", 60_000, () => callApi(source, "POST", secrets, { metadata: { name: "theirs" }, data }));
  await source.etcdctl("snapshot", "save", snapshot);
  await source[Symbol.asyncDispose]();
  t.ok((await readFile(snapshot)).includes("k8s:enc:kms:v2:vault:"));

  const shape = "--masters 1 --workers 0 --runtime hollow --base-port 23800".split(" ");
  await cluster.mustTriarch(["snapshot", "restore", snapshot, "--pki-dir", pki, ...flags, ...shape]);
  await cluster.mustTriarch(["up", "--detach", "--no-example"]);
  const restored = { url: "https://127.0.0.1:23800", pki };
  t.has(JSON.parse(await callApi(restored, "GET", `${secrets}/theirs`)), { data });
  await callApi(restored, "POST", secrets, { metadata: { name: "ours" }, data });
  await cluster.mustTriarch(["snapshot", "save", snapshot]);
  await cluster.mustTriarch(["down"]);
  t.notOk((await readFile(snapshot)).includes(data.pin));

  await using back = await startKubernetes(programs!, { dataDir: cluster.file("back"), pki, flags, snapshot });
  t.has(JSON.parse(await callApi(back, "GET", secrets)), { items: [{ data }, { data }] });
});
