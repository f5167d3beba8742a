// Velero backs up volumes with its node agent to a real S3 server, through a failover and a restore.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CreateBucketCommand } from "@aws-sdk/client-s3";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { networks } from "@triarch/host-files";
import { mountsBelow, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { credentialsText, seaweedClient, startSeaweed, withoutSeaweed } from "../recovery/seaweed.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { AddOnCluster, addOnTimeoutMs as timeout, eventually } from "./add-on-cluster.ts";
import { addOnProgram } from "./images.ts";
import { pluginImage, veleroImage, veleroImages, withoutVelero } from "./velero-images.ts";

const skip = withoutVelero || withoutSeaweed || (await needs(needsContainers(), needsKubectl()));
const namespace = "shop";
const bucket = "backups";

const application = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 1000, fsGroup: 2000}
  containers:
  - name: main
    image: triarch/busybox:local
    command: [sleep, "3000"]
    volumeMounts: [{name: data, mountPath: /data}, {name: scratch, mountPath: /scratch}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: scratch, emptyDir: {}}]
`;

/** A pod on a directory that the administrator provides. */
const onOwnDisk = (path: string): string => `
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  local: {path: ${JSON.stringify(path)}}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [w1]}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk}
spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: disk}
spec:
  containers: [{name: main, image: "triarch/busybox:local", command: [sleep, "3000"], volumeMounts: [{name: v, mountPath: /data}]}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: disk}}]
`;

function velero({ cluster }: AddOnCluster, ...args: readonly string[]): Promise<string> {
  const env = { KUBECONFIG: cluster.kubeconfig, HOME: cluster.folder };
  return runCommand(addOnProgram("velero"), args, { env, timeoutMs: 300_000, platform });
}

async function install(site: AddOnCluster, endpoint: string): Promise<void> {
  const [passwd, credentials] = [site.cluster.file("passwd"), site.cluster.file("credentials")];
  await writeFile(credentials, credentialsText);
  for (const [tag, content] of Object.entries(await veleroImages(passwd))) await site.buildImage(tag, content);
  await velero(
    site,
    ...["install", "--image", veleroImage, "--plugins", pluginImage, "--provider", "aws", "--bucket", bucket],
    ...["--secret-file", credentials, "--use-volume-snapshots=false"],
    ...["--backup-location-config", `region=us-east-1,s3ForcePathStyle=true,s3Url=${endpoint}`],
    ...["--use-node-agent", "--default-volumes-to-fs-backup"],
  );
  const location = ["-n", "velero", "backupstoragelocation", "default"];
  await site.kubectl("patch", ...location, "--type=merge", "-p", '{"spec":{"backupSyncPeriod":"10s"}}');
  await site.untilField(location, ".status.phase", "Available");
  await site.untilField(["-n", "velero", "daemonset", "node-agent"], ".status.numberReady", "2");
}

/** @returns the final phase, with the log of a run that has failed */
async function complete(site: AddOnCluster, kind: string, name: string, ...flags: readonly string[]): Promise<string> {
  await velero(site, kind, "create", name, "--wait", ...flags);
  const phase = await site.kubectl("-n", "velero", "get", `${kind}.velero.io`, name, "-o", "jsonpath={.status.phase}");
  return phase === "Completed" ? phase : velero(site, kind, "describe", name, "--details");
}

t.setTimeout(timeout);
await t.test("Velero", { skip, timeout }, async (t) => {
  const site = await AddOnCluster.start(t, 2);
  const { cluster } = site;
  using s3 = await startSeaweed(cluster.file("s3"), `${networks.nodePrefix}.1`);
  await eventually("the bucket", () => seaweedClient(s3.endpoint).send(new CreateBucketCommand({ Bucket: bucket })));
  await site.createNamespace(namespace);
  await site.apply(namespace, application);
  await site.run(namespace, "app", "true");
  await install(site, s3.endpoint);

  const write = (content: string) => site.run(namespace, "app", `echo ${content} | tee /data/file /scratch/file`);
  const backUp = async (name: string): Promise<void> => {
    await write(name);
    t.equal(await complete(site, "backup", name, "--include-namespaces", namespace), "Completed", `backup ${name}`);
    await write("changed");
  };
  const loseAndRestore = async (name: string): Promise<void> => {
    const { metadata, spec } = await cluster.get<Pod>("-n", namespace, "pod", "app");
    await site.kubectl("delete", "namespace", namespace);
    await site.untilField(["persistentvolumes"], ".items[*].metadata.name", "");
    t.same(
      await mountsBelow(join(cluster.dataDir, `${spec?.nodeName}/kubelet/pods/${metadata?.uid}`), { platform }),
      [],
    );
    t.equal(await complete(site, "restore", name, "--from-backup", name), "Completed", `restore ${name}`);
    const files = await site.run(namespace, "app", "cat /data/file /scratch/file");
    t.equal(files, `${name}\n${name}`, "the files of the claim and of the emptyDir are back");
  };

  await backUp("first");
  await loseAndRestore("first");
  const restarts = ["-n", "velero", "get", "pods", "-l", "name=node-agent", "-o", "jsonpath={..restartCount}"];
  t.equal(await site.kubectl(...restarts), "0 0", "each node agent has found the directories of all pods");

  await site.killLeader(t);
  await backUp("second");
  await loseAndRestore("second");

  await site.restore(t, () => backUp("later"));
  t.comment("the restored cluster finds the later backup in the bucket");
  await site.untilField(["-n", "velero", "backup.velero.io", "later"], ".status.phase", "Completed");
  await loseAndRestore("later");

  t.comment("deleting the cluster leaves the data of a local volume");
  const disk = cluster.file("disk");
  await mkdir(disk);
  await site.apply(namespace, onOwnDisk(disk));
  await site.run(namespace, "disk", "echo kept > /data/file");
  t.match((await mountsBelow(cluster.dataDir, { platform })).join(), "kubernetes.io~local-volume/disk");
  await cluster.mustTriarch(["down", "--delete-data", "--delete-volumes"]);
  t.same([await readFile(join(disk, "file"), "utf8"), await mountsBelow(cluster.folder, { platform })], ["kept\n", []]);
});
