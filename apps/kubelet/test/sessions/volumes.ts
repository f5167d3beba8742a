// Persistent, image and projected volumes.
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { localPath, volumeDirectory, type Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { localImage, mountsBelow } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { namespace, podsOn, shell } from "../support/pods.ts";
import { sessionRuntime, startTestNode } from "../support/test-node.ts";

const node = await startTestNode(sessionRuntime, "10.99.7.0/24");
const { client } = node;
const pods = podsOn(node);
t.teardown(() => node.close());
t.jobs = 3;

const { configMaps, persistentVolumes, persistentVolumeClaims } = resourceRefs;
const mounts = (...names: string[]) => ({ volumeMounts: names.map((name) => ({ name, mountPath: `/${name}` })) });

t.test("a pod with an invalid path or a reserved hostPort gets an event, and can be deleted", async (t) => {
  // Paths that could harm the host after a regression are left to path-confinement.test.ts.
  const items = ["a", "a/b"].map((path) => ({ path, fieldRef: { fieldPath: "metadata.name" } }));
  await pods.create("bad-item", "true", mounts("v"), { volumes: [{ name: "v", downwardAPI: { items } }] });
  await pods.create("bad-port", "true", { ports: [{ containerPort: 80, hostPort: 8472, protocol: "UDP" }] });
  t.match(await pods.event("bad-item", "FailedMount"), '"a" is both a file and a directory');
  t.match(await pods.event("bad-port", "FailedCreatePodSandBox"), "hostPort 8472/UDP is reserved");
  for (const name of ["bad-item", "bad-port"]) await client.delete(resourceRefs.pods, { namespace, name });
  await waitFor(
    async () => {
      const { items: left } = await client.list(resourceRefs.pods, { namespace });
      return left.some(({ metadata }) => metadata?.name?.startsWith("bad-")) ? undefined : true;
    },
    { what: "the pods are gone" },
  );
});

t.test("a local-path volume keeps its data until it is released", async (t) => {
  const size = { storage: "1Mi" };
  const accessModes = ["ReadWriteOnce"];
  const claim = await pods.object(persistentVolumeClaims, "data", {
    spec: { accessModes, resources: { requests: size }, volumeName: "pvc-1" },
  });
  const annotations = {
    "pv.kubernetes.io/provisioned-by": localPath.provisioner,
    "volume.kubernetes.io/selected-node": node.name,
    [volumeDirectory.stateAnnotation]: "requested",
  };
  await pods.object(persistentVolumes, "pvc-1", {
    metadata: { name: "pvc-1", annotations },
    spec: {
      accessModes,
      capacity: size,
      hostPath: { path: "/not/used" },
      persistentVolumeReclaimPolicy: "Delete",
      claimRef: { namespace, name: "data", uid: claim.metadata?.uid },
    },
  });
  const status = { type: "merge", subresource: "status" } as const;
  await client.patch(persistentVolumeClaims, { namespace, name: "data" }, { status: { phase: "Bound" } }, status);
  // The test stands in for the provisioner.
  await waitFor(
    async () => {
      const { metadata } = await client.get<Node>(resourceRefs.nodes, { name: node.name });
      return metadata?.annotations?.[localPath.restoredAnnotation]?.endsWith("=found") === true || undefined;
    },
    { what: "the new directory" },
  );
  const served = { metadata: { annotations: { [volumeDirectory.stateAnnotation]: "expected" } } };
  await client.patch(persistentVolumes, { name: "pvc-1" }, served, { type: "merge" });
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  await pods.output(
    "writer",
    "umask 077; mkdir /data/d; echo kept > /data/d/f; ln -s /etc/passwd /data/link",
    mounts("data"),
    { volumes },
  );
  const securityContext = { runAsUser: 1000, fsGroup: 2000 };
  const script = "cat /data/d/f; touch /data/d/new; stat -c %g /data/d/new /data/link";
  t.equal(await pods.output("reader", script, mounts("data"), { volumes, securityContext }), "kept\n2000\n0");
  const directory = join(node.dataDir, "local-path/pvc-1");
  t.equal(await readFile(join(directory, "d/f"), "utf8"), "kept\n");
  await client.patch(persistentVolumes, { name: "pvc-1" }, { status: { phase: "Released" } }, status);
  const reclaimed = await waitFor(
    async () => {
      const { metadata } = await client.get<Node>(resourceRefs.nodes, { name: node.name });
      return metadata?.annotations?.[localPath.reclaimedAnnotation];
    },
    { what: "the report" },
  );
  t.same([reclaimed, existsSync(directory)], ["pvc-1", false]);
});

t.test("an image is a read-only volume", async (t) => {
  const volumes = [{ name: "image", image: { reference: localImage, pullPolicy: "Never" } }];
  const script = "grep -c : /image/etc/passwd; touch /image/new 2>/dev/null || echo read-only";
  t.equal(await pods.output("image", script, mounts("image"), { volumes }), "2\nread-only");
});

t.test("a ConfigMap's change arrives, also after another volume's has been deleted", async (t) => {
  const volumes = ["gone", "live"].map((name) => ({ name, configMap: { name } }));
  await pods.object(configMaps, "gone", { data: { key: "stays" } });
  await pods.create(
    "follower",
    "while true; do echo $(cat /gone/key /live/key); sleep 0.2; done",
    mounts("gone", "live"),
    { volumes },
  );
  t.match(await pods.event("follower", "FailedMount"), 'volume "live" : configmap "live" not found');
  await pods.object(configMaps, "live", { data: { key: "-1" } });
  await pods.logged("follower", "stays-1");
  await client.delete(configMaps, { namespace, name: "gone" });
  await client.patch(configMaps, { namespace, name: "live" }, { data: { key: "-2" } }, { type: "merge" });
  t.match(await pods.logged("follower", "-2"), "stays-2");
});

t.test("mounts nest, and are all removed with the pod", async (t) => {
  await pods.object(configMaps, "files", { data: { a: "A", b: "B" } });
  const volumes = [
    { name: "files", configMap: { name: "files" } },
    { name: "work", emptyDir: { medium: "Memory" } },
  ];
  const main = {
    volumeMounts: [
      { name: "files", mountPath: "/files/" },
      { name: "work", mountPath: "/files/work" },
      { name: "files", mountPath: "/etc/single", subPath: "b" },
    ],
    env: [{ name: "C", valueFrom: { fileKeyRef: { volumeName: "work", path: "env", key: "C" } } }],
  };
  const initContainers = [shell("prepare", `echo "C='c'" > /work/env`, mounts("work"))];
  const output = await pods.output("nested", "echo $(cat /files/a /etc/single) $C $(ls /files/work)", main, {
    volumes,
    initContainers,
  });
  t.equal(output, "AB c env");
  const uid = (await pods.finished("nested")).metadata?.uid ?? "";
  await client.delete(resourceRefs.pods, { namespace, name: "nested" });
  const folders = ["pods", "memory"].map((part) => join(node.dataDir, part, uid));
  await waitFor(() => (folders.some((folder) => existsSync(folder)) ? undefined : true), {
    what: "the files are removed",
  });
  t.same(
    (await mountsBelow(node.dataDir, { platform })).filter((path) => path.includes(uid)),
    [],
  );
});
