// The CSI plugin against a driver in this process, which really mounts.
import { existsSync } from "node:fs";
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { CSIDriverSpec, PersistentVolumeClaim, PersistentVolumeSpec } from "@triarch/apimachinery";
import type { KubeObject } from "@triarch/client";
import { grpcCodes } from "@triarch/grpc";
import { waitFor } from "@triarch/test-support";
import { accessModes, nodeCapabilities } from "../src/volumes/csi/csi-api.ts";
import { driverName, startDriver } from "./support/csi-driver.ts";
import { claimed, needsRoot, podWith, tokenExpiry, volumeNode } from "./support/volume-node.ts";

const csi = { driver: driverName, volumeHandle: "../../disk 1" };
const uniqueName = `kubernetes.io/csi/${driverName}^${csi.volumeHandle}`;
const inline = { csi: { driver: driverName } };

async function started(t: Test, volume: PersistentVolumeSpec = {}, settings?: CSIDriverSpec) {
  const node = await volumeNode(t);
  const root = join(node.directories.root, "kubelet");
  const driver = await startDriver(root, join(node.folder, "storage"));
  t.teardown(() => driver.close());
  if (settings !== undefined) node.objects.set("csidrivers", { spec: settings } as KubeObject);
  node.bind({ csi, accessModes: ["ReadWriteOnce"], ...volume });
  /** A pod's step is repeated until the driver has registered. */
  const once = <T>(step: () => Promise<T>): Promise<T> =>
    waitFor(
      () =>
        step().catch((error: Error) => (error.message.includes("registered CSI") ? undefined : Promise.reject(error))),
      { what: "the driver is registered" },
    );
  const setUp: typeof node.setUp = (pod, signal) => once(() => node.setUp(pod, signal));
  const tearDown = (uid: string) =>
    once(() =>
      node
        .forPod()
        .tearDown(uid)
        .then(() => true),
    );
  return { node, driver, root, setUp, tearDown };
}

t.test("a driver is in the CSINode for as long as its registrar runs", needsRoot, async (t) => {
  const { node, driver } = await started(t);
  t.same(await driver.registration, { registered: true, error: "" });
  const entry = { name: driverName, nodeID: "id-1", topologyKeys: ["example.com/rack"], allocatable: { count: 7 } };
  t.match(node.objects.get("csinodes"), { spec: { drivers: [entry] } });
  t.same(node.objects.get("nodes")?.metadata, {
    labels: { "example.com/rack": "a" },
    annotations: { "csi.volume.kubernetes.io/nodeid": `{"${driverName}":"id-1"}` },
  });
  await driver.close();
  await waitFor(() => !JSON.stringify(node.objects.get("csinodes")).includes(driverName) || undefined, {
    what: "it is removed",
  });
  t.same(node.objects.get("nodes")?.metadata?.labels, { "example.com/rack": "a" });
});

t.test("an invalid name and a conflicting topology are reported to the registrar", needsRoot, async (t) => {
  for (const [name, error] of Object.entries({ "../../x": "must be a DNS name", ok: 'but the node has "b"' })) {
    const node = await volumeNode(t);
    node.objects.set("nodes", { metadata: { labels: { "example.com/rack": "b" } } });
    const driver = await startDriver(join(node.directories.root, "kubelet"), node.folder, name);
    t.teardown(() => driver.close());
    t.match(await driver.registration, { registered: false, error });
  }
});

t.test("two pods share one staging, and a later kubelet releases it", needsRoot, async (t) => {
  const secret = (name: string) => ({ namespace: "admin", name });
  const source = { ...csi, fsType: "ext4", nodeStageSecretRef: secret("s"), nodePublishSecretRef: secret("p") };
  const { node, driver, root, setUp, tearDown } = await started(t, { csi: source, mountOptions: ["noatime"] });
  const { path } = await setUp(podWith("a", claimed));
  await setUp(podWith("b", { persistentVolumeClaim: { claimName: "data", readOnly: true } }));
  t.match(driver.requests.stage, [
    {
      volumeId: csi.volumeHandle,
      stagingPath: /^\/var\/lib\/kubelet\/plugins\/kubernetes.io\/csi\/disk.example.com\/[\da-f]{64}\/globalmount$/,
      publishContext: { device: "/dev/sdb" },
      secrets: { from: "admin/s" },
      capability: { mount: { fsType: "ext4", mountFlags: ["noatime"] }, accessMode: { mode: 1 } },
    },
  ]);
  t.match(driver.requests.publish, [
    { targetPath: "/var/lib/kubelet/pods/a/volumes/kubernetes.io~csi/pv/mount", secrets: { from: "admin/p" } },
    { readOnly: true },
  ]);
  await writeFile(join(path, "file"), "kept");
  await node.restart();
  t.same(node.manager.volumesInUse(), [uniqueName], "before any pod is known");
  await tearDown("a");
  t.same(node.manager.volumesInUse(), [uniqueName]);
  await tearDown("b");
  t.same(driver.calls, ["stage", "publish", "publish", "unpublish", "unpublish", "unstage"]);
  t.same(node.manager.volumesInUse(), []);
  for (const uid of ["a", "b"]) await node.forPod().remove(uid);
  t.same([await readdir(join(root, "pods")), await readdir(join(root, "plugins/kubernetes.io/csi"))], [[], []]);
  t.equal(await readFile(join((await setUp(podWith("c", claimed))).path, "file"), "utf8"), "kept");
});

t.test("no failure of a driver lets the kubelet delete or give up a mounted volume", needsRoot, async (t) => {
  const { node, driver, setUp, tearDown } = await started(t);
  const file = join((await setUp(podWith("a", claimed))).path, "file");
  await writeFile(file, "kept");
  driver.failures.set("unpublish", grpcCodes.internal);
  await t.rejects(tearDown("a"), /NodeUnpublishVolume of disk.example.com: rpc error: code = Internal/);
  driver.failures.set("unpublish", grpcCodes.notFound);
  await t.rejects(tearDown("a"), /is still mounted/);
  driver.failures.clear();
  driver.skipsUnmount = true;
  await t.rejects(tearDown("a"), /is still mounted/);
  await driver.close();
  await t.rejects(node.forPod().tearDown("a"));
  t.same(node.manager.volumesInUse(), [uniqueName]);
  const [record = ""] = await readdir(node.directories.disk("a", "csi"));
  await writeFile(node.directories.disk("a", "csi", record), '{"formatVersion":2}');
  await node.restart();
  await t.rejects(node.forPod().tearDown("a"), /format version 2 is not known/);
  await node.directories.removePod("a");
  t.equal(await readFile(file, "utf8"), "kept", "even the removal of the pod's directory leaves it");
});

t.test("a failed unstage holds the volume, but not the pod", needsRoot, async (t) => {
  const { node, driver, setUp, tearDown } = await started(t);
  await setUp(podWith("a", claimed));
  driver.failures.set("unstage", grpcCodes.invalidArgument);
  await tearDown("a");
  t.same([node.manager.volumesInUse(), node.forPod().isReleasing("a")], [[uniqueName], true]);
  await node.restart();
  t.same(node.manager.volumesInUse(), [uniqueName], "also for a later kubelet");
  await tearDown("a");
  driver.failures.clear();
  await waitFor(() => !node.forPod().isReleasing("a") || undefined, { what: "it is released" });
  t.same([node.manager.volumesInUse(), driver.calls.at(-1)], [[], "unstage"]);

  await setUp(podWith("b", claimed));
  driver.failures.set("unstage", grpcCodes.deadlineExceeded);
  await tearDown("b");
  await setUp(podWith("c", claimed));
  const staged = driver.calls.lastIndexOf("stage");
  t.ok(staged > driver.calls.lastIndexOf("unstage"), "the next pod stages it again");
  await waitFor(() => !node.forPod().isReleasing("b") || undefined, { what: "the old record is gone" });
  t.notOk(driver.calls.slice(staged).includes("unstage"), "and keeps it");
  driver.failures.clear();
  await tearDown("c");
});

t.test("a volume is staged only once it is attached, and unstaged only if it may be staged", needsRoot, async (t) => {
  const { node, driver, setUp, tearDown } = await started(t);
  node.isAttaching = false;
  const stop = new AbortController();
  const waiting = t.rejects(setUp(podWith("a", claimed), stop.signal));
  await waitFor(() => node.manager.volumesInUse()[0], { what: "it is in use" });
  stop.abort();
  await waiting;
  t.same([driver.calls, node.manager.volumesInUse()], [[], []]);
  node.isAttaching = true;
  for (const code of [grpcCodes.invalidArgument, grpcCodes.deadlineExceeded]) {
    driver.failures.set("stage", code);
    await t.rejects(setUp(podWith("a", claimed)), /NodeStageVolume/);
    await tearDown("a");
  }
  t.same(driver.calls, ["stage", "stage", "unpublish", "unstage"]);
});

t.test("an inline volume gets the pod's identity, which the pod cannot forge", needsRoot, async (t) => {
  const settings = { podInfoOnMount: true, requiresRepublish: true, tokenRequests: [{ audience: "vault" }] };
  const { node, driver, setUp } = await started(t);
  await t.rejects(setUp(podWith("a", inline)), /volume mode "Ephemeral" not supported/);
  node.objects.set("csidrivers", { spec: { ...settings, volumeLifecycleModes: ["Ephemeral"] } } as KubeObject);
  await t.rejects(setUp(podWith("a", claimed)), /volume mode "Persistent" not supported/);
  const volumeAttributes = {
    size: "1",
    "csi.storage.k8s.io/pod.namespace": "admin",
    "csi.storage.k8s.io/pv/name": "x",
  };
  const pod = podWith("a", { csi: { ...inline.csi, volumeAttributes, nodePublishSecretRef: { name: "s" } } });
  const { podVolumes } = await setUp(pod);
  t.same(await podVolumes.refresh(pod, new AbortController().signal), []);
  t.same([driver.calls, node.manager.volumesInUse()], [["publish", "publish"], []]);
  const [request] = driver.requests.publish;
  const { "csi.storage.k8s.io/serviceAccount.tokens": tokens = "", ...context } = request?.volumeContext ?? {};
  t.match(request, { volumeId: /^csi-[\da-f]{64}$/, secrets: { from: "ns/s" } });
  t.match(JSON.parse(tokens), { vault: { token: /^vault\./, expirationTimestamp: tokenExpiry } });
  t.same(context, {
    size: "1",
    "csi.storage.k8s.io/ephemeral": "true",
    "csi.storage.k8s.io/pod.name": "pod-a",
    "csi.storage.k8s.io/pod.namespace": "ns",
    "csi.storage.k8s.io/pod.uid": "a",
    "csi.storage.k8s.io/serviceAccount.name": "app",
  });
});

t.test("fsGroup follows the driver's policy, unless the driver applies it", needsRoot, async (t) => {
  const { node, driver, setUp } = await started(t);
  const groupWith = async (uid: string, fsGroupPolicy: string, fsType: string, mode: string): Promise<number> => {
    node.objects.set("csidrivers", { spec: { fsGroupPolicy } } as KubeObject);
    node.bind({ csi: { ...csi, volumeHandle: uid, fsType }, accessModes: [mode] });
    return (await stat((await setUp(podWith(uid, claimed, { securityContext: { fsGroup: 2000 } }))).path)).gid;
  };
  t.equal(await groupWith("a", "ReadWriteOnceWithFSType", "ext4", "ReadWriteOnce"), 2000);
  t.equal(await groupWith("b", "ReadWriteOnceWithFSType", "", "ReadWriteOnce"), 0);
  t.equal(await groupWith("c", "ReadWriteOnceWithFSType", "ext4", "ReadWriteMany"), 0);
  t.equal(await groupWith("d", "File", "", "ReadWriteMany"), 2000);
  t.equal(await groupWith("e", "None", "ext4", "ReadWriteOnce"), 0);
  t.equal(driver.requests.publish.at(-1)?.capability?.mount?.mountGroup, "");
  driver.capabilities.push(nodeCapabilities.mountGroup);
  t.equal(await groupWith("f", "File", "ext4", "ReadWriteOnce"), 0);
  t.equal(driver.requests.publish.at(-1)?.capability?.mount?.mountGroup, "2000");
});

t.test("ReadWriteOncePod admits one pod, and a block volume only volumeDevices", needsRoot, async (t) => {
  const { driver, setUp } = await started(t, { accessModes: ["ReadWriteOncePod"], volumeMode: "Block" });
  driver.capabilities.push(nodeCapabilities.singleNodeMultiWriter);
  await driver.registration;
  await t.rejects(setUp(podWith("a", claimed)), /has volumeMode Block, but is specified in volumeMounts/);
  const containers = [{ name: "c", volumeDevices: [{ name: "v", devicePath: "/dev/v" }] }];
  const first = await setUp(podWith("a", claimed, { containers }));
  t.match(driver.requests.publish[0]?.capability, {
    block: {},
    accessMode: { mode: accessModes.singleNodeSingleWriter },
  });
  await t.rejects(setUp(podWith("b", claimed, { containers })), /already in use by another pod/);
  await first.tearDown();
  t.notOk(existsSync(first.path));
  await t.resolves(setUp(podWith("b", claimed, { containers })));
});

t.test("a volume grows when it is mounted, and while it is", needsRoot, async (t) => {
  const { node, driver, setUp } = await started(t);
  const claim = () => node.objects.get("persistentvolumeclaims") as PersistentVolumeClaim;
  const grow = (from: string, to: string): void => {
    const pending = { allocatedResourceStatuses: { storage: "NodeResizePending" } };
    const conditions = [{ type: "FileSystemResizePending", status: "True" }];
    const status = { phase: "Bound", capacity: { storage: from }, conditions, ...pending };
    node.bind({ csi, capacity: { storage: to } }, {}, { status });
  };
  grow("1Gi", "2Gi");
  await setUp(podWith("a", claimed));
  const done = { phase: "Bound", capacity: { storage: "2Gi" }, conditions: [], allocatedResourceStatuses: {} };
  t.same(claim().status, done);
  grow("2Gi", "5Gi");
  await waitFor(() => claim().status?.capacity?.["storage"] === "5Gi" || undefined, { what: "it has grown" });
  t.same(
    driver.requests.expand.map(({ capacity }) => capacity?.requiredBytes),
    [2 * 2 ** 30, 5 * 2 ** 30],
  );
  driver.failures.set("expand", grpcCodes.outOfRange);
  grow("5Gi", "9Ti");
  await waitFor(() => claim().status?.conditions?.find(({ type }) => type === "NodeResizeError"), {
    what: "it has failed",
  });
  t.match(claim().status, {
    capacity: { storage: "5Gi" },
    allocatedResourceStatuses: { storage: "NodeResizeInfeasible" },
  });
});

t.test("metrics have what the driver reports, and nothing else", needsRoot, async (t) => {
  const { node, setUp } = await started(t);
  const { tearDown } = await setUp(podWith("a", claimed));
  node.manager.statistics.round();
  const [summary] = await waitFor(() => node.manager.statistics.summaries().get("a"), { what: "it is measured" });
  t.match(summary, { name: "v", pvcRef: { namespace: "ns", name: "data" }, usedBytes: 30 });
  const text = await node.registry.metrics();
  t.match(text, 'kubelet_volume_stats_available_bytes{namespace="ns",persistentvolumeclaim="data"} 70');
  t.notMatch(text, "kubelet_volume_stats_inodes{");
  t.match(text, `plugin_name="kubernetes.io/csi:${driverName}",state="actual_state_of_world"} 1`);
  t.match(text, /^storage_operation_duration_seconds_count.*"volume_mount".*"success".* 1$/m);
  t.match(text, /^csi_operations_seconds_count.*NodeStageVolume.*"OK".* 1$/m);
  await tearDown();
  t.notMatch(await node.registry.metrics(), "persistentvolumeclaim=");
});
