// When fsGroup is applied. A second set-up without a checkpoint is what a kubelet does after a restart of its node.
import { mkdir, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { localPath, type Pod, type Volume } from "@triarch/apimachinery";
import { claimed, needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

const owner = (uid: string, volume: Partial<Volume>): Pod =>
  podWith(uid, volume, { securityContext: { fsGroup: 2000 } });
const modeOf = async (path: string): Promise<string> => ((await stat(path)).mode & 0o7777).toString(8);

async function writeKey(volume: string): Promise<string> {
  await writeFile(join(volume, "key"), "", { mode: 0o600 });
  return join(volume, "key");
}

for (const [medium, mode] of Object.entries({ "": "2777", Memory: "3777" })) {
  t.test(`an emptyDir with medium "${medium}" gets fsGroup once`, needsRoot, async (t) => {
    const node = await volumeNode(t);
    const { path } = await node.setUp(owner("uid", { emptyDir: { medium } }));
    t.same([await modeOf(path), (await stat(path)).gid], [mode, 2000]);
    const key = await writeKey(path);
    await node.setUp(owner("uid", { emptyDir: { medium } }));
    t.equal(await modeOf(key), "600");
  });
}

t.test("a local-path volume gets fsGroup once for each pod", needsRoot, async (t) => {
  const node = await volumeNode(t);
  node.bind({}, { annotations: { "pv.kubernetes.io/provisioned-by": localPath.provisioner } });
  const key = await writeKey((await node.setUp(owner("first", claimed))).path);
  await node.setUp(owner("beside", claimed));
  t.equal(await modeOf(key), "600", "not while another pod uses it");
  await node.restart();
  const ran = { name: "c", containerID: "docker://1", image: "", imageID: "", ready: false, restartCount: 0 };
  const restarted = await node.setUp({ ...owner("first", claimed), status: { containerStatuses: [ran] } });
  t.equal(await modeOf(key), "600", "not after a restart");
  await restarted.tearDown();
  await node.setUp(owner("second", claimed));
  t.equal(await modeOf(key), "660");
});

t.test("a local volume gets fsGroup from the first pod that uses it", needsRoot, async (t) => {
  const node = await volumeNode(t);
  const path = join(node.folder, "disk");
  await mkdir(path);
  node.bind({ local: { path } });
  const first = await node.setUp(owner("first", claimed));
  const key = await writeKey(path);
  const second = await node.setUp(owner("second", claimed));
  t.same([(await stat(path)).gid, await modeOf(key)], [2000, "600"]);
  await Promise.all([first.tearDown(), second.tearDown()]);
  await node.setUp(owner("third", claimed));
  t.equal(await modeOf(key), "660");
});
