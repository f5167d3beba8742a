// Each kind of volume on a FUSE file system whose server never responds.
import { spawnSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { localPath, volumeAnnotations, type Pod, type VolumeMount } from "@triarch/apimachinery";
import { mountsBelow, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { FakeClock, waitFor } from "@triarch/test-support";
import { containerMounts } from "../../src/volumes/container-mounts.ts";
import { emptyDirBytes } from "../../src/volumes/disk-usage.ts";
import type { PodVolumes } from "../../src/volumes/pod-volumes.ts";
import { claimed, podWith, volumeNode } from "../support/volume-node.ts";

const { signal } = new AbortController();

async function started(t: Test) {
  const time = new FakeClock();
  const nfsHelper = join(t.testdir(), "mount.nfs");
  await writeFile(nfsHelper, '#!/bin/sh\nexec mount --bind "${1##*:}" "$2"', { mode: 0o755 });
  const node = await volumeNode(t, { nfsHelper }, time);
  const share = join(node.folder, "share");
  await mkdir(share);
  // The start of the helper must not count as a call that hangs.
  await node.isolatedFiles.run({ path: share }, ({ files }) => files.stat(share));
  const hang = (path: string): void => {
    const device = openSync("/dev/fuse", "r+");
    t.teardown(() => closeSync(device));
    const args = ["-ic", "-t", "fuse", "-o", "fd=3,rootmode=40000,user_id=0,group_id=0", "hung", path];
    t.equal(spawnSync("mount", args, { stdio: ["ignore", "ignore", "inherit", device] }).status, 0);
  };
  /** Lets time pass until the step has failed. @returns its message */
  const failure = async (step: Promise<unknown>): Promise<string> => {
    let message: string | undefined;
    step.then(
      () => (message = "it succeeded"),
      (error: Error) => (message = error.message),
    );
    return waitFor(
      async () => {
        if (message === undefined) await time.pass(2_500);
        return message;
      },
      { what: "the step has ended" },
    );
  };
  const mount = ({ pod, paths: volumes }: PodVolumes, fields: Partial<VolumeMount> = {}) => {
    const container = { name: "c", volumeMounts: [{ name: "v", mountPath: "/v", ...fields }] };
    const fixed = { dns: { domain: "test" }, attempt: 0, podIps: [], env: new Map(), recursiveReadOnly: false };
    return containerMounts(systemPlatform, { ...node, ...fixed, pod, container, volumes });
  };
  /** As a pod's deletion, and as the removal of an orphan. */
  const remove = async (uid: string): Promise<void> => {
    await node.forPod().tearDown(uid);
    await node.forPod().remove(uid);
    await node.directories.removePod(uid);
    t.same(
      (await mountsBelow(node.folder, { platform: systemPlatform })).filter((path) => path.includes(`/${uid}/`)),
      [],
    );
  };
  return { node, share, hang, failure, mount, remove };
}

const hostPathPod = (uid: string, path: string): Pod => podWith(uid, { hostPath: { path } });

t.test("pods on a hung hostPath wait alone, and continue when it is mounted again", async (t) => {
  const { node, share, hang, failure, mount, remove } = await started(t);
  hang(share);
  const pods = ["a", "b", "c", "d", "e"].map((uid) => hostPathPod(uid, share));
  const waiting = pods.map((pod) => node.setUp(pod).catch((error: Error) => error));
  const healthy = await node.setUp(hostPathPod("healthy", join(node.folder, "other")));
  t.ok(await mount(healthy.podVolumes, { subPath: "data" }), "another pod starts meanwhile");
  await failure(Promise.all(waiting));
  for (const error of await Promise.all(waiting))
    t.match(error, { message: /for volume "v" : .*share does not respond/ });
  await remove("a");
  await runCommand("umount", ["--lazy", "--no-canonicalize", share], { platform: systemPlatform });
  t.equal((await node.setUp(hostPathPod("b", share))).path, share);
});

t.test("a local volume", async (t) => {
  const { node, share, hang, failure, remove } = await started(t);
  node.bind({ local: { path: share } });
  hang(share);
  t.match(await failure(node.setUp(podWith("a", claimed))), /for volume "v" : .* does not respond/);
  await remove("a");
});

t.test("a mount that hangs inside a volume ends the walk for fsGroup", async (t) => {
  const { node, share, hang, failure, remove } = await started(t);
  node.bind({ local: { path: node.folder } });
  hang(share);
  const pod = podWith("a", claimed, { securityContext: { fsGroup: 2000 } });
  t.match(await failure(node.setUp(pod)), /for volume "v" : .* does not respond/);
  await remove("a");
});

for (const hung of ["local-path", "local-path/pv"]) {
  t.test(`a local-path volume with a disk of its own at ${hung}`, async (t) => {
    const { node, hang, failure, remove } = await started(t);
    node.bind({}, { annotations: { [volumeAnnotations.provisionedBy]: localPath.provisioner } });
    const { podVolumes } = await node.setUp(podWith("a", claimed));
    hang(join(node.directories.root, hung));
    t.match(await failure(podVolumes.requireDirectories()), /for volume "v" : .* does not respond/);
    t.match(await failure(podVolumes.setUp(podVolumes.pod, true, signal)), /does not respond/);
    await remove("a");
  });
}

t.test("no container is started on an NFS volume that has begun to hang", async (t) => {
  const { node, share, hang, failure, mount, remove } = await started(t);
  const { path, podVolumes } = await node.setUp(podWith("a", { nfs: { server: "nas", path: share } }));
  await mount(podVolumes, { subPath: "data" });
  hang(path);
  t.match(await failure(mount(podVolumes)), /^volume "v": .* does not respond/);
  await remove("a");
});

t.test("a link in an emptyDir that leads to a hung share", async (t) => {
  const { node, share, hang, failure, mount, remove } = await started(t);
  const { path, podVolumes } = await node.setUp(podWith("a", { emptyDir: {} }));
  await symlink(join(share, "file"), join(path, "link"));
  hang(share);
  t.match(await failure(mount(podVolumes, { subPath: "link" })), /^volume "v": .* does not respond/);
  await remove("a");
});

t.test("an emptyDir in which its pod has mounted a file system", async (t) => {
  const { node, hang, remove } = await started(t);
  const { path } = await node.setUp(podWith("a", { emptyDir: {} }));
  await writeFile(join(path, "file"), Buffer.alloc(2 ** 20, 1), { flush: true });
  hang(path);
  t.ok((await emptyDirBytes(systemPlatform, path)) > 0, "it is measured");
  await remove("a");
});
