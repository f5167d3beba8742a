// A StatefulSet's CSI volume leaves an unplugged node. The pod and the attacher append to one file on it, which gives their order.
import { globSync } from "node:fs";
import { appendFile, mkdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import t from "tap";
import type { VolumeAttachment } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, resourceRefs, type KubeClient } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { injectFault } from "@triarch/supervisor";
import { driverName, startDriver } from "../../apps/kubelet/test/support/csi-driver.ts";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const options = { timeout: 600_000, skip: await needs(needsContainers(), needsKubectl()) };
const patienceMs = 110_000;
const merge = { type: "merge" } as const;
const workload = `
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], csi: {driver: ${driverName}, volumeHandle: disk}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: "", volumeName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
      - name: db
        image: triarch/busybox:local
        command: [sh, -c, 'while :; do echo "write $NODE" >> /data/history; sleep 0.2; done']
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        volumeMounts: [{name: data, mountPath: /data}]
`;

/** One pass of what a driver's attacher does. */
async function attachAndDetach(client: KubeClient, history: string): Promise<void> {
  const ref = resourceRefs.volumeAttachments;
  for (const { metadata, spec, status } of (await client.list<VolumeAttachment>(ref)).items) {
    const key = { name: metadata?.name ?? "" };
    if (metadata?.deletionTimestamp !== undefined) {
      await appendFile(history, `detach ${spec.nodeName}\n`);
      await client.patch(ref, key, { metadata: { finalizers: null } }, merge);
    } else if (status?.attached !== true) {
      await client.patch(ref, key, { metadata: { finalizers: ["example.com/attacher"] } }, merge);
      await appendFile(history, `attach ${spec.nodeName}\n`);
      await client.patch(ref, key, { status: { attached: true } }, { ...merge, subresource: "status" });
    }
  }
}

async function startDriverOn(cluster: TestCluster, node: string) {
  const pattern = join(cluster.dataDir, node, "**/plugins_registry");
  const registry = await until(`${node} to watch for drivers`, patienceMs, async () => globSync(pattern).at(0));
  return startDriver(dirname(registry), cluster.file("storage"));
}

t.setTimeout(options.timeout);
t.test("a volume is detached after its pod's last write, and attached where the pod moves", options, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 23_800, masters: 1, workers: 2 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example", "--node-failover=10s"]);
  const drivers = { w1: await startDriverOn(cluster, "w1"), w2: await startDriverOn(cluster, "w2") };
  const client = await kubeClientFromFile(
    cluster.kubeconfig,
    {
      clock: systemClock,
      rng: seededRng(1),
      userAgent: "attacher",
    },
    { platform },
  );
  t.teardown(() => Promise.all([client.close(), drivers.w1.close(), drivers.w2.close()]));
  const history = cluster.file("storage/disk/history");
  await mkdir(dirname(history), { recursive: true });
  /** Repeated lines count once. */
  const events = async (): Promise<string[]> =>
    (await readFile(history, "utf8")).split("\n").filter((line, index, all) => line !== "" && line !== all[index - 1]);
  const untilWrites = (node: string) =>
    until(`a write on ${node}`, patienceMs, async () => {
      await attachAndDetach(client, history);
      return (await events()).includes(`write ${node}`) || undefined;
    });

  await cluster.mustKubectl(["cordon", "w2"]);
  await cluster.mustKubectl(["apply", "-f", "-"], { input: workload });
  await untilWrites("w1");
  await cluster.mustKubectl(["uncordon", "w2"]);
  await until(
    "the guards to be ready",
    patienceMs,
    async () => (await cluster.status()).problems.length === 0 || undefined,
  );

  const fault = await injectFault(cluster.dataDir, {
    process: "w1-kubelet",
    fault: { kind: "unplug", durationMs: patienceMs },
  });
  await untilWrites("w2");
  t.comment(`the pod wrote on its new node after ${(Date.now() - fault.atMs) / 1000} s`);
  t.same(drivers.w1.calls, ["stage", "publish"], "the unplugged node has not released the volume");

  await fault.heal();
  await until("w1 to release the volume", patienceMs, async () => drivers.w1.calls.includes("unstage") || undefined);
  await attachAndDetach(client, history);
  t.same(await events(), ["attach w1", "write w1", "detach w1", "attach w2", "write w2"]);
  t.same(drivers.w1.calls, ["stage", "publish", "unpublish", "unstage"]);
  t.same(drivers.w2.calls, ["stage", "publish"]);
});
