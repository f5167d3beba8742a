// NFS volumes with a stand-in for mount.nfs that bind-mounts a directory.
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { waitFor } from "@triarch/test-support";
import { claimed, needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

async function started(t: Test) {
  const folder = t.testdir();
  const [nfsHelper, log] = [join(folder, "mount.nfs"), join(folder, "log")];
  const script = `#!/bin/sh
    echo "$1 $3 $4" >> ${log}
    case "$1" in hung:*) until [ -e ${folder}/gate ]; do sleep 0.1; done; exit 32;; esac
    exec mount --bind "\${1##*:}" "$2"`;
  await writeFile(nfsHelper, script, { mode: 0o755 });
  const node = await volumeNode(t, { nfsHelper });
  const share = join(node.folder, "share");
  await mkdir(share);
  return { node, share, gate: join(folder, "gate"), calls: () => readFile(log, "utf8").catch(() => "") };
}

t.test("a share is mounted once, and its files outlast the pod", needsRoot, async (t) => {
  const { node, share, calls } = await started(t);
  const pod = podWith("a", { nfs: { server: "fd00::1", path: share } });
  const { path } = await node.setUp(pod);
  await writeFile(join(path, "file"), "kept");
  await node.restart();
  await node.setUp(pod);
  node.bind({ nfs: { server: "nas", path: share, readOnly: true }, mountOptions: ["vers=4.1", "hard"] });
  await node.setUp(podWith("b", claimed));
  t.equal(await calls(), `[fd00::1]:${share} -o retry=0,nodev,nosuid\nnas:${share} -o retry=0,vers=4.1,hard,ro\n`);
  await node.directories.removePod("a");
  t.equal(await readFile(join(path, "file"), "utf8"), "kept");
  t.ok((await node.directories.pods()).has("a"), "the pod is still found as an orphan");
  await node.forPod().tearDown("a");
  t.same([existsSync(node.directories.nfs("a")), await readFile(join(share, "file"), "utf8")], [false, "kept"]);
});

t.test("input that mount.nfs could misread is rejected", needsRoot, async (t) => {
  const { node, share, calls } = await started(t);
  for (const server of ["-o", "a b", "a:/b", "a,bind", ""]) {
    await t.rejects(node.setUp(podWith("a", { nfs: { server, path: share } })), /must be a host name/);
  }
  await t.rejects(node.setUp(podWith("a", { nfs: { server: "nas", path: "x" } })), /must be absolute/);
  node.bind({ nfs: { server: "nas", path: share }, mountOptions: ["hard,bg"] });
  await t.rejects(node.setUp(podWith("a", claimed)), /mount option bg is not allowed/);
  t.equal(await calls(), "");
});

t.test("a missing mount.nfs names its package", needsRoot, async (t) => {
  const node = await volumeNode(t, { nfsHelper: "mount.missing" });
  await t.rejects(node.setUp(podWith("a", { nfs: { server: "nas", path: "/" } })), /install nfs-common/);
});

t.test("mounts that hang do not hold up another pod", needsRoot, async (t) => {
  const { node, share, gate, calls } = await started(t);
  const uids = ["a", "b", "c", "d", "e"];
  const hung = uids.map((uid) => t.rejects(node.setUp(podWith(uid, { nfs: { server: "hung", path: share } }))));
  await waitFor(async () => (await calls()).split("\n").length > uids.length || undefined, {
    what: "all are in flight",
  });
  await t.resolves(node.setUp(podWith("other", { nfs: { server: "nas", path: share } })));
  await writeFile(gate, "open");
  await Promise.all(hung);
});
