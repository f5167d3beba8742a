// When a kubelet creates the directory of a local-path volume, and when it makes a pod wait.
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { localPath, volumeAnnotations, volumeDirectory, type PersistentVolume } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { LocalVolumes } from "../src/volumes/local-volumes.ts";
import { NodeDirectories } from "../src/volumes/node-directories.ts";
import { claimed, needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

const { signal } = new AbortController();
const provisioned = { [volumeAnnotations.provisionedBy]: localPath.provisioner, [volumeAnnotations.selectedNode]: "n" };

function volumeIn(state: string | undefined, metadata = {}, annotations = {}): PersistentVolume {
  const marks = { ...provisioned, ...(state && { [volumeDirectory.stateAnnotation]: state }), ...annotations };
  return {
    metadata: { name: "pvc-c", uid: "v", creationTimestamp: "2999-01-01T00:00:00Z", annotations: marks, ...metadata },
    spec: { claimRef: { namespace: "shop", name: "data", uid: "c" } },
  };
}

/** @param reads what the API returns in turn. The last one stays. */
function nodeWith(t: Test, reads: PersistentVolume[], { isHollow = false } = {}) {
  const directories = new NodeDirectories(systemPlatform, t.testdir());
  const client = { get: async () => (reads.length > 1 ? reads.shift() : reads[0]) } as unknown as KubeClient;
  const volumes = new LocalVolumes(systemPlatform, { client, nodeName: "n", directories, isHollow });
  return { volumes, path: join(directories.localPath, "pvc-c") };
}

t.test("a requested directory is created, and handed out only after the request is withdrawn", async (t) => {
  const [requested, expected] = [volumeIn("requested"), volumeIn("expected")];
  const reads = [requested, requested, requested, expected, expected];
  const { volumes, path } = nodeWith(t, reads);
  t.equal(await volumes.require(requested, signal), path);
  t.same([reads.length, statSync(path).mode & 0o777], [1, 0o777]);
  rmSync(path, { recursive: true });
  t.equal(await volumes.inspect(requested), "missing", "a request that only a cache still shows");
  await t.rejects(volumes.require(expected, signal), /is missing; .*triarch volume accept-empty shop\/data`/);
  t.notOk(existsSync(path));
});

t.test("a request neither replaces a directory, nor counts on another node", async (t) => {
  const moved = volumeIn("requested", {}, { [volumeAnnotations.selectedNode]: "other" });
  const { volumes, path } = nodeWith(t, [moved]);
  t.equal(await volumes.inspect(moved), "missing");
  mkdirSync(path, { recursive: true, mode: 0o700 });
  writeFileSync(join(path, "file"), "rows");
  t.equal(await volumes.inspect(volumeIn("requested")), "found");
  t.same([readFileSync(join(path, "file"), "utf8"), statSync(path).mode & 0o777], ["rows", 0o700]);
});

t.test("a volume of an earlier release gets a directory only if it cannot have held data", async (t) => {
  const old = volumeIn(undefined);
  const outcome = (volume: PersistentVolume, options = {}) => nodeWith(t, [volume], options).volumes.inspect(volume);
  const restored = volumeIn(undefined, {}, { [localPath.restoreAnnotation]: "true" });
  t.equal(await outcome(old), "missing");
  t.equal(await outcome(volumeIn("of-a-later-release")), "missing");
  t.equal(await outcome(old, { isHollow: true }), "found");
  t.equal(await outcome(restored, { isHollow: true }), "missing");
});

for (const kind of ["local", "hostPath"]) {
  t.test(`a container of a running pod waits for the directory of its ${kind} volume`, needsRoot, async (t) => {
    const node = await volumeNode(t);
    node.bind({ [kind]: { path: "/unused" } }, { annotations: provisioned });
    const pod = podWith("a", claimed);
    const { path, podVolumes } = await node.setUp(pod);
    renameSync(path, join(node.folder, "disk"));
    await t.rejects(podVolumes.requireDirectories(), /is missing/);
    await t.rejects(podVolumes.setUp(pod, true, signal), /MountVolume.SetUp failed .* is missing/);
    t.notOk(existsSync(path));
    renameSync(join(node.folder, "disk"), path);
    await podVolumes.setUp(pod, true, signal);
    t.equal(podVolumes.paths.get("v")?.path, path);
    rmSync(path, { recursive: true });
    await t.resolves(podVolumes.tearDown("a"), "the pod can end without it");
  });
}
