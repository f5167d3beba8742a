// The CSI hostpath driver and its sidecars on two workers. Both instances use one directory and one node id, which makes
// them storage that every node can reach. TRIARCH_CSI_RUNTIME=cri runs it on containerd.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import type { CSINode, Node, PersistentVolumeClaim, Pod, VolumeAttachment } from "@triarch/apimachinery";
import { mountsBelow, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import {
  buildHostpathImage,
  hostpathDriver,
  hostpathImage,
  hostpathObjects,
  hostpathPod,
  needsHostpathDriver,
} from "./hostpath-driver.ts";
import { removeImages } from "./images.ts";

const runtime = process.env["TRIARCH_CSI_RUNTIME"] === "cri" ? "cri" : "docker";
const skip = needsHostpathDriver() || (await needs(needsContainers(), needsKubectl()));
const patienceMs = 180_000;
/** Each poll starts kubectl. */
const pollMs = 1_000;
const timeout = 1_200_000;

const claim = (name: string, volumeMode: string): string => `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${name}}
spec: {storageClassName: hostpath, volumeMode: ${volumeMode}, accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Mi}}}
`;
const mounts = "volumeMounts: [{name: v, mountPath: /data}, {name: v, mountPath: /part, subPath: part}]";
const pod = (name: string, node: string, source = "persistentVolumeClaim: {claimName: data}", use = mounts): string => `
apiVersion: v1
kind: Pod
metadata: {name: ${name}}
spec:
  nodeSelector: {kubernetes.io/hostname: ${node}}
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "triarch/busybox:local", command: [sleep, "3000"], ${use}}]
  volumes: [{name: v, ${source}}]
`;

t.setTimeout(timeout);
await t.test(`the hostpath driver on ${runtime}`, { skip, timeout }, async (t) => {
  await buildHostpathImage();
  const cluster = await TestCluster.create({ runtime, basePort: 23_400, masters: 1, workers: 2 });
  t.teardown(async () => {
    await cluster.destroy();
    await removeImages([hostpathImage]);
  });
  await cluster.up(["--no-example"]);
  if (runtime === "cri") {
    await runCommand("docker", ["save", "--output", cluster.file("image.tar"), hostpathImage], { platform });
    await cluster.mustTriarch(["image", "import", cluster.file("image.tar")]);
  }
  const dataDir = cluster.file("volumes");
  const kubectl = (...args: string[]) => cluster.mustKubectl(args, { timeoutMs: patienceMs });
  const apply = (...manifests: string[]) =>
    cluster.mustKubectl(["apply", "-f", "-"], { input: manifests.join("\n---\n") });
  const holds = (what: string, condition: () => Promise<boolean | undefined>) =>
    until(what, patienceMs, async () => ((await condition()) === true ? true : delay(pollMs, undefined)));
  const run = async (name: string, script: string): Promise<string> => {
    await holds(`${name} runs`, async () => (await cluster.get<Pod>("pod", name)).status?.phase === "Running");
    return (await kubectl("exec", name, "--", "sh", "-ec", script)).trim();
  };
  const attachedTo = async (): Promise<string> =>
    (await cluster.get<{ items: VolumeAttachment[] }>("volumeattachments")).items
      .map(({ spec }) => spec.nodeName)
      .join();
  const startDriver = async (node: string): Promise<void> => {
    const flags = ["--nodeid=shared", "--enable-topology=false"];
    await apply(hostpathPod({ node, dataDir, isController: node === "w1", flags }));
    await holds(
      "the driver registers",
      async () => (await cluster.get<CSINode>("csinode", node)).spec.drivers?.length === 1,
    );
  };
  const mountsOn = async (node: string): Promise<string[]> =>
    (await mountsBelow(join(cluster.dataDir, node), { platform })).filter((path) =>
      /~csi|volumeDevices|subpaths/.test(path),
    );

  await apply(hostpathObjects);
  await startDriver("w1");

  t.comment("inline and block volumes");
  const device = "volumeDevices: [{name: v, devicePath: /dev/disk}]";
  await apply(
    pod("inline", "w1", `csi: {driver: ${hostpathDriver}}`),
    claim("raw", "Block"),
    pod("block", "w1", "persistentVolumeClaim: {claimName: raw}", device),
  );
  t.equal(await run("inline", "echo scratch > /part/f; cat /data/part/f"), "scratch");
  t.equal(await run("block", "test -b /dev/disk; echo raw > /dev/disk; head -c 3 /dev/disk"), "raw");
  await kubectl("delete", "pod/block", "pvc/raw");
  await holds("the volume is deleted", async () => (await kubectl("get", "pv", "-o", "name")) === "");

  t.comment("a restart of the kubelet, which misses the deletion of a pod");
  await apply(claim("data", "Filesystem"), pod("first", "w1"));
  await run("first", "echo one > /part/f");
  const kubelet = (await cluster.status()).processes.find(({ name }) => name === "w1-kubelet")?.pid ?? NaN;
  process.kill(kubelet, "SIGSTOP");
  await kubectl("delete", "pod", "inline", "--force");
  process.kill(kubelet, "SIGKILL");
  await holds("the inline volume is released", async () => (await mountsOn("w1")).length === 2);
  t.same([await run("first", "cat /part/f"), await attachedTo()], ["one", "w1"]);

  t.comment("expansion and statistics");
  await kubectl("patch", "pvc", "data", "-p", '{"spec":{"resources":{"requests":{"storage":"8Mi"}}}}');
  const size = async () => (await cluster.get<PersistentVolumeClaim>("pvc", "data")).status?.capacity?.["storage"];
  t.ok(await holds("the claim has grown", async () => (await size()) === "8Mi"));
  const serves = (path: string, pattern: RegExp) =>
    holds(path, async () => pattern.test(await kubectl("get", "--raw", `/api/v1/nodes/w1/proxy/${path}`)));
  t.ok(await serves("metrics", /^kubelet_volume_stats_used_bytes\{.*persistentvolumeclaim="data".*\} [1-9]/m));
  t.ok(await serves("stats/summary", /"pvcRef":\{"name":"data"/));

  t.comment("the volume follows its pod");
  // An instance reads the list of volumes only when it starts.
  await startDriver("w2");
  await apply(pod("second", "w2"));
  await holds("the second pod waits", async () => (await kubectl("get", "events")).includes("Multi-Attach error"));
  t.equal(await attachedTo(), "w1");
  await kubectl("delete", "pod", "first");
  t.equal(await run("second", "cat /part/f; echo two > /part/f"), "one");
  t.same([await attachedTo(), await mountsOn("w1")], ["w2", []]);

  t.comment("its node is cut off, and then out of service");
  const namespace = `--net=/run/netns/tri${(await cluster.status()).clusterId}-w2`;
  const firewall = (action: string) =>
    runCommand(
      "nsenter",
      [namespace, "iptables", "-w", action, "OUTPUT", "-p", "tcp", "--dport", "6443", "-j", "REJECT"],
      { platform },
    );
  await firewall("-I");
  await kubectl("delete", "pod", "second", "--wait=false");
  await apply(pod("third", "w1"));
  const isDown = ({ status }: Node) =>
    status?.conditions?.some((found) => found.type === "Ready" && found.status !== "True");
  await holds("the node is unreachable", async () => isDown(await cluster.get<Node>("node", "w2")));
  t.equal(await attachedTo(), "w2");
  await kubectl("taint", "node", "w2", "node.kubernetes.io/out-of-service:NoExecute");
  t.same([await run("third", "cat /part/f"), await attachedTo()], ["two", "w1"]);
  await firewall("-D");
  await holds("the node that returns releases the volume", async () => (await mountsOn("w2")).length === 0);

  t.comment("deleting the cluster leaves the data of a mounted volume");
  await cluster.mustTriarch(["down", "--delete-data", "--delete-volumes"]);
  const [file = ""] = (await readdir(dataDir, { recursive: true })).filter((path) => path.endsWith("part/f"));
  t.same([await readFile(join(dataDir, file), "utf8"), await mountsBelow(cluster.folder, { platform })], ["two\n", []]);
});
