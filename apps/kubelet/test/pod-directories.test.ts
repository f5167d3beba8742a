// The pods' directories in /var/lib/kubelet/pods, as a backup agent uses them.
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { localPath, type Pod } from "@triarch/apimachinery";
import { mountsBelow, mountTmpfs, runCommand, unmountBelow } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { claimed, needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

const { signal } = new AbortController();
const provisioned = { annotations: { "pv.kubernetes.io/provisioned-by": localPath.provisioner } };

async function started(t: Test) {
  const nfsHelper = join(t.testdir(), "mount.nfs");
  await writeFile(nfsHelper, '#!/bin/sh\nexec mount --bind "${1##*:}" "$2"', { mode: 0o755 });
  const node = await volumeNode(t, { nfsHelper });
  const disk = join(node.folder, "disk");
  await mkdir(disk);
  const pods = join(node.directories.root, "kubelet/pods");
  /** What a kubelet does with a pod that it knows only by its files. */
  const removeOrphan = async (): Promise<void> => {
    t.same([...(await node.directories.pods())], ["a"]);
    await node.forPod().tearDown("a");
    await node.forPod().remove("a");
    await node.directories.removePod("a");
    t.same(
      [await readdir(pods), await mountsBelow(pods, { platform }), [...(await node.directories.pods())]],
      [[], [], []],
    );
  };
  const adopt = (pod: Pod, path: string) =>
    node.manager.forPod(async () => undefined, { pod, volumes: { v: { path, readOnly: false } } });
  return { node, disk, pods, removeOrphan, adopt, local: join(pods, "a/volumes/kubernetes.io~local-volume/pv") };
}

t.test("a restore's writes reach the volume, and outlast the pod unless it is an emptyDir", needsRoot, async (t) => {
  const { node, disk, pods, removeOrphan } = await started(t);
  const nfs = { server: "nas", path: disk };
  const kinds = [
    { place: "empty-dir/v", volume: { emptyDir: {} } },
    { place: "empty-dir/v", volume: { emptyDir: { medium: "Memory" } } },
    { place: "nfs/v", volume: { nfs }, data: disk },
    { place: "nfs/pv", spec: { nfs }, data: disk },
    { place: "local-volume/pv", spec: { local: { path: disk } }, data: disk },
    ...["local", "hostPath"].map((field) => ({
      place: "local-volume/pv",
      spec: { [field]: { path: "/moved" } },
      metadata: provisioned,
      data: join(node.directories.localPath, "pv"),
    })),
  ];
  for (const [index, kind] of kinds.entries()) {
    if ("spec" in kind) node.bind(kind.spec, "metadata" in kind ? kind.metadata : {});
    const { path } = await node.setUp(podWith("a", "volume" in kind ? kind.volume : claimed));
    await writeFile(join(pods, `a/volumes/kubernetes.io~${kind.place}`, "file"), String(index));
    t.equal(await readFile(join(path, "file"), "utf8"), String(index), kind.place);
    await removeOrphan();
    if (kind.data !== undefined) t.equal(await readFile(join(kind.data, "file"), "utf8"), String(index));
  }
});

t.test("a pod without such volumes has a directory until it is removed", needsRoot, async (t) => {
  const { node, disk, pods, removeOrphan } = await started(t);
  await (await node.setUp(podWith("a", { hostPath: { path: disk } }))).tearDown();
  t.same(await readdir(pods, { recursive: true }), ["a", "a/volumes"]);
  await removeOrphan();
});

t.test("a pod of an earlier release gets its directory once", needsRoot, async (t) => {
  const { node, disk, pods, local, adopt } = await started(t);
  node.bind({ local: { path: disk } });
  await writeFile(join(disk, "file"), "kept");
  const pod = podWith("a", claimed);
  for (const kubelet of ["first", "second"]) t.same(await adopt(pod, disk).refresh(pod, signal), [], kubelet);
  t.same([await readFile(join(local, "file"), "utf8"), await mountsBelow(pods, { platform })], ["kept", [local]]);
});

t.test("a kubelet that is killed at any step loses no file and leaves no mount", needsRoot, async (t) => {
  const { node, disk, pods, local, adopt, removeOrphan } = await started(t);
  node.bind({ local: { path: disk } });
  await writeFile(join(disk, "file"), "kept");
  const pod = podWith("a", claimed);
  const states: Readonly<Record<string, () => Promise<unknown>>> = {
    "with the volume mounted": async () => undefined,
    "before the mount": () => unmountBelow(local, { platform }),
    "before the mount has left its peer group": async () => {
      await unmountBelow(local, { platform });
      await runCommand("mount", ["--bind", disk, local], { platform });
    },
    "with a mount of something that is no longer the volume": async () => {
      await unmountBelow(local, { platform });
      await mountTmpfs(local, ["size=1m"], { platform });
    },
    "after an earlier release has removed the pod's other files": () => node.directories.removePod("a"),
  };
  for (const [state, reach] of Object.entries(states)) {
    for (const isDeleted of [false, true]) {
      await node.setUp(pod);
      await reach();
      await node.restart();
      if (!isDeleted) {
        await adopt(pod, disk).refresh(pod, signal);
        t.same([await readdir(local), await mountsBelow(pods, { platform })], [["file"], [local]], state);
      }
      await removeOrphan();
      t.equal(await readFile(join(disk, "file"), "utf8"), "kept", state);
    }
  }
});

t.test("files in an unmounted directory stay, and do not keep the pod", needsRoot, async (t) => {
  const { node, disk, local } = await started(t);
  node.bind({ local: { path: disk } });
  const { podVolumes, tearDown } = await node.setUp(podWith("a", claimed));
  await unmountBelow(local, { platform });
  await writeFile(join(local, "file"), "kept");
  await tearDown();
  await podVolumes.remove("a");
  t.same([await readFile(join(local, "file"), "utf8"), [...(await node.directories.pods())]], ["kept", []]);
});

t.test("a volume that is mounted before a driver starts can be unmounted", needsRoot, async (t) => {
  const { node, pods } = await started(t);
  const { tearDown } = await node.setUp(podWith("a", { emptyDir: {} }));
  await node.setUp(podWith("driver", { hostPath: { path: "/var/lib/kubelet/pods" } }));
  await tearDown();
  t.same(await mountsBelow(pods, { platform }), []);
});

t.test("a pod starts without its directory, which is reported and made later", needsRoot, async (t) => {
  const { node, pods, adopt } = await started(t);
  const pod = podWith("a", { emptyDir: {} });
  await writeFile(join(pods, "a"), "");
  const { podVolumes } = await node.setUp(pod);
  t.match(await podVolumes.refresh(pod, signal), [{ message: "backup agents cannot find this pod's volumes" }]);
  await rm(join(pods, "a"));
  t.same(await podVolumes.refresh(pod, signal), []);
  const target = join(pods, "a/volumes/kubernetes.io~empty-dir/v");
  t.same(await mountsBelow(pods, { platform }), [target]);
  await unmountBelow(target, { platform });
  t.equal((await adopt(pod, join(node.folder, "missing")).refresh(pod, signal)).length, 1);
  t.notOk(existsSync(target), "a failed mount leaves no empty directory to back up");
});
