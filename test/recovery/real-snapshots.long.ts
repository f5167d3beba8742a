// Restores snapshots that real kube-apiservers wrote, and migrates back to them.
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import t, { type Test } from "tap";
import { until } from "../support/until.ts";
import { callApi, createPki, realPrograms, startKubernetes } from "./real-kubernetes.ts";
import { exerciseWrites, kubectl, scratchCluster } from "./runbook.ts";

t.setTimeout(600_000);
const selector = { matchLabels: { app: "a" } };
const pod = { containers: [{ name: "a", image: "a" }] };
const inDefault = (api: string, resource: string): string => `/${api}/namespaces/default/${resource}`;
const objects = Object.entries({
  [inDefault("api/v1", "secrets")]: { data: { pin: "MTIzNA==" } },
  [inDefault("api/v1", "serviceaccounts")]: { automountServiceAccountToken: false },
  [inDefault("api/v1", "services")]: {
    spec: { type: "NodePort", clusterIP: "10.43.0.77", ports: [{ port: 80, nodePort: 30077 }] },
  },
  [inDefault("apis/apps/v1", "deployments")]: {
    spec: { replicas: 0, selector, template: { metadata: { labels: selector.matchLabels }, spec: pod } },
  },
  [inDefault("apis/batch/v1", "cronjobs")]: {
    spec: { schedule: "0 0 1 1 *", jobTemplate: { spec: { template: { spec: { ...pod, restartPolicy: "Never" } } } } },
  },
  [inDefault("apis/policy/v1", "poddisruptionbudgets")]: { spec: { minAvailable: 1, selector } },
  [inDefault("apis/discovery.k8s.io/v1", "endpointslices")]: {
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.42.0.5"], zone: "a" }],
  },
  [inDefault("apis/networking.k8s.io/v1", "ingresses")]: {
    spec: { defaultBackend: { service: { name: "old", port: { number: 80 } } } },
  },
  [inDefault("apis/autoscaling/v1", "horizontalpodautoscalers")]: {
    spec: { maxReplicas: 3, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "old" } },
  },
  "/apis/node.k8s.io/v1/runtimeclasses": { handler: "runc" },
});

async function readUpdateRecreate(t: Test, api: { url: string; pki: string }): Promise<void> {
  for (const [path, object] of objects) {
    t.has(
      JSON.parse(await callApi(api, "PATCH", `${path}/old`, { metadata: { labels: { updated: "true" } } })),
      object,
      path,
    );
    await callApi(api, "DELETE", `${path}/old`);
    await callApi(api, "POST", path, { metadata: { name: "old" }, ...object });
  }
}

for (const version of ["1.21", "1.34"]) {
  const programs = await realPrograms(version);
  await t.test(
    `Kubernetes ${version}`,
    { skip: programs === undefined && "needs micromamba", timeout: 300_000 },
    async (t) => {
      if (programs === undefined) return;
      const cluster = await scratchCluster(t, 23_800);
      const [pki, BACKUP, ENCRYPTION] = [cluster.file("pki"), cluster.file("s.db"), cluster.file("encryption.json")];
      const providers = [{ aescbc: { keys: [{ name: "first", secret: randomBytes(32).toString("base64") }] } }];
      await writeFile(
        ENCRYPTION,
        JSON.stringify({
          apiVersion: "apiserver.config.k8s.io/v1",
          kind: "EncryptionConfiguration",
          resources: [{ resources: ["secrets"], providers }],
        }),
      );
      await createPki(pki);
      const flags = [`--encryption-provider-config=${ENCRYPTION}`];
      await using source = await startKubernetes(programs, { dataDir: cluster.file("etcd"), pki, flags });
      await until("the default namespace", 60_000, () => callApi(source, "GET", "/api/v1/namespaces/default"));
      for (const [path, object] of objects)
        await callApi(source, "POST", path, { metadata: { name: "old" }, ...object });
      const issued = JSON.parse(
        await callApi(source, "POST", inDefault("api/v1", "serviceaccounts/old/token"), { spec: {} }),
      ) as { status: { token: string } };
      await source.etcdctl("snapshot", "save", BACKUP);
      await source[Symbol.asyncDispose]();

      t.match((await cluster.triarch(["snapshot", "restore", BACKUP])).stderr, /secrets\/default\/old.*aescbc:first/);
      const shape = "--masters 1 --workers 0 --runtime hollow --base-port 23800".split(" ");
      await cluster.mustTriarch(["snapshot", "restore", BACKUP, "--pki-dir", pki, ...flags, ...shape]);
      await cluster.mustTriarch(["up", "--detach", "--no-example"]);
      const restored = { url: "https://127.0.0.1:23800", pki };
      t.match(
        await callApi(restored, "POST", "/apis/authentication.k8s.io/v1/tokenreviews", {
          spec: { token: issued.status.token },
        }),
        '"authenticated":true',
      );
      t.match(await exerciseWrites(cluster), /^10\.43\./);
      await t.rejects(kubectl(cluster, "create service nodeport twin --tcp 80 --node-port 30077"), /already allocated/);
      await t.rejects(
        kubectl(cluster, "create service clusterip twin --tcp 80 --clusterip 10.43.0.77"),
        /already allocated/,
      );
      await kubectl(cluster, "api-resources");
      await readUpdateRecreate(t, restored);
      if (version !== "1.34") return;

      await cluster.mustTriarch(["snapshot", "save", BACKUP]);
      await cluster.mustTriarch(["down"]);
      await using back = await startKubernetes(programs, {
        dataDir: cluster.file("back"),
        pki,
        flags,
        snapshot: BACKUP,
      });
      await readUpdateRecreate(t, back);
    },
  );
}
