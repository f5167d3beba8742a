// When fsGroup is applied. A new PodVolumes without a checkpoint is what a kubelet has after a restart of its node.
import { mkdtemp, realpath, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { localPath, type Pod, type Volume } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { removeMountedTree } from "@triarch/machine";
import type { ConfigSource } from "../src/containers/config-source.ts";
import { prepareClaim } from "../src/volumes/host-volumes.ts";
import { NodeDirectories } from "../src/volumes/node-directories.ts";
import { PodVolumes } from "../src/volumes/pod-volumes.ts";

const skip = process.getuid?.() === 0 ? false : "needs root";
const directories = new NodeDirectories(await realpath(await mkdtemp(join(tmpdir(), "fs-group-"))));
t.teardown(() => removeMountedTree(directories.root));

async function setUp(uid: string, volume: Partial<Volume>, status: Pod["status"] = {}): Promise<string> {
  const spec = { containers: [], volumes: [{ name: "v", ...volume }], securityContext: { fsGroup: 2000 } };
  const pod: Pod = { metadata: { name: "p", uid }, spec, status };
  const bound = {
    metadata: { name: "pv", annotations: { "pv.kubernetes.io/provisioned-by": localPath.provisioner } },
    spec: { volumeName: "pv" },
    status: { phase: "Bound" },
  };
  const client = { get: async () => bound } as unknown as KubeClient;
  const volumes = new PodVolumes({
    directories,
    source: {} as ConfigSource,
    node: { nodeName: "n", hostIp: "192.0.2.1", allocatable: { cpuMillis: 1, memoryBytes: 2 ** 20, storageBytes: 1 } },
    prepareClaim: (_, given) => prepareClaim({ client, node: {}, localPathRoot: directories.localPath }, pod, given),
    extractImage: async () => undefined,
  });
  await volumes.setUp(pod, false, new AbortController().signal);
  return volumes.paths.get("v")?.path ?? "";
}

const modeOf = async (path: string): Promise<string> => ((await stat(path)).mode & 0o7777).toString(8);

for (const [medium, mode] of [
  ["", "2777"],
  ["Memory", "3777"],
] as const) {
  t.test(`an emptyDir with medium "${medium}" gets fsGroup once`, { skip }, async (t) => {
    const path = await setUp(`uid${medium}`, { emptyDir: { medium } });
    t.same([await modeOf(path), (await stat(path)).gid], [mode, 2000]);
    await writeFile(join(path, "key"), "", { mode: 0o600 });
    await setUp(`uid${medium}`, { emptyDir: { medium } });
    t.equal(await modeOf(join(path, "key")), "600");
  });
}

t.test("a local-path volume gets fsGroup once for each pod", { skip }, async (t) => {
  const volume = { persistentVolumeClaim: { claimName: "c" } };
  const key = join(await setUp("first", volume), "key");
  await writeFile(key, "", { mode: 0o600 });
  const ran = { name: "c", containerID: "docker://1", image: "", imageID: "", ready: false, restartCount: 0 };
  await setUp("first", volume, { containerStatuses: [ran] });
  t.equal(await modeOf(key), "600");
  await setUp("second", volume);
  t.equal(await modeOf(key), "660");
});
