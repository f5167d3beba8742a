// The CSI snapshot controller with the hostpath driver, through a failover and a restore.
import { readdir } from "node:fs/promises";
import t from "tap";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { AddOnCluster, addOnTimeoutMs as timeout, eventually } from "./add-on-cluster.ts";
import {
  buildHostpathImage,
  hostpathImage,
  hostpathObjects,
  hostpathPod,
  needsHostpathDriver,
} from "./hostpath-driver.ts";
import { installSnapshotController, needsSnapshotController } from "./snapshot-controller.ts";

const skip = needsHostpathDriver() || needsSnapshotController() || (await needs(needsContainers(), needsKubectl()));
const namespace = "shop";

/** A claim and a pod of one name. */
const claimWithPod = (name: string, snapshot?: string): string => `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${name}}
spec:
  storageClassName: hostpath
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 4Mi}}
  ${snapshot === undefined ? "" : `dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: ${snapshot}}`}
---
apiVersion: v1
kind: Pod
metadata: {name: ${name}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "triarch/busybox:local", command: [sleep, "3000"], volumeMounts: [{name: v, mountPath: /data}]}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: ${name}}}]
`;

const volumeSnapshot = (name: string): string => `
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: ${name}}
spec: {volumeSnapshotClassName: hostpath, source: {persistentVolumeClaimName: source}}
`;

t.setTimeout(timeout);
await t.test("the snapshot controller", { skip, timeout }, async (t) => {
  const site = await AddOnCluster.start(t, 1);
  const dataDir = site.cluster.file("volumes");
  site.images.push(hostpathImage, ...(await installSnapshotController(site.cluster)));
  await buildHostpathImage();
  const driver = hostpathPod({ node: "w1", dataDir, isController: true, takesSnapshots: true, flags: ["--nodeid=w1"] });
  await site.apply("csi", hostpathObjects, driver);
  await site.createNamespace(namespace);
  await site.apply(namespace, claimWithPod("source"));

  /** The source has the snapshot's name in a file only while the snapshot is taken. */
  const takeSnapshot = async (name: string): Promise<void> => {
    await site.run(namespace, "source", `echo ${name} > /data/file`);
    await site.apply(namespace, volumeSnapshot(name));
    await site.untilField(["-n", namespace, "volumesnapshot", name], ".status.readyToUse", "true");
    await site.run(namespace, "source", "echo changed > /data/file");
  };
  const readFrom = async (snapshot: string): Promise<string> => {
    await site.apply(namespace, claimWithPod(`from-${snapshot}`, snapshot));
    return site.run(namespace, `from-${snapshot}`, "cat /data/file");
  };

  await takeSnapshot("first");
  t.equal(await readFrom("first"), "first", "a claim from a VolumeSnapshot has the data");

  await site.killLeader(t);
  await takeSnapshot("second");
  t.equal(await readFrom("second"), "second", "after the leader's death");

  await takeSnapshot("older");
  await site.restore(t, () => site.run(namespace, "source", "echo later > /data/file"));
  t.equal(await site.run(namespace, "source", "cat /data/file"), "later", "the volume is not restored");
  t.equal(await readFrom("older"), "older", "from a VolumeSnapshot that was taken before the restore");
  await takeSnapshot("newer");
  t.equal(await readFrom("newer"), "newer", "from one that is taken after it");

  const stored = async () => (await readdir(dataDir)).filter((name) => name.endsWith(".snap")).length;
  t.equal(await stored(), 4);
  await site.kubectl("-n", namespace, "delete", "volumesnapshots", "--all");
  t.ok(await eventually("the driver to delete them", async () => (await stored()) === 0 || undefined));
});
