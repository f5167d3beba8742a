// node guest-pool.mjs DATA_DIR: in a virtual machine, the kubelet provides a claim's volume. It prints what the quotas do.
import { existsSync } from "node:fs";
import { localPath, volumeAnnotations, volumeCopies, volumeDirectory } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { pollUntil, systemPlatform as platform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { LocalVolumes } from "../../apps/kubelet/src/volumes/local-volumes.ts";
import { NodeDirectories } from "../../apps/kubelet/src/volumes/node-directories.ts";
import { tryQuotas, write } from "../../libs/node/volumes/test/support/quota-trial.ts";

const settings = { thresholdBytesOf: () => 2 ** 28, logger: createLogger({ component: "guest" }, { platform }) };
const directories = new NodeDirectories(platform, process.argv[2]!, undefined, undefined, settings);
const { localPath: root, pools } = directories;
const isNew = !existsSync(root);
await platform.files.mkdir(root, { recursive: true });

const volumeOf = (state: string, storage: string) => {
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: "n",
    [volumeDirectory.stateAnnotation]: state,
    [volumeCopies.limitedAnnotation]: "true",
  };
  return { metadata: { name: "claimed", uid: "u", annotations }, spec: { capacity: { storage } } };
};
const client = { get: async () => volumeOf("requested", "8Mi") } as Pick<KubeClient, "get">;
const volumes = new LocalVolumes(platform, { client, nodeName: "n", directories, isHollow: false });
if (isNew) await volumes.inspect(volumeOf("requested", "8Mi"));
const sizes = [];
for (const volume of ["8Mi", "16Mi"].map((storage) => volumeOf("expected", storage))) {
  const data = await volumes.require(volume, new AbortController().signal);
  // XFS frees the blocks of a removed file in the background.
  await platform.files.rm(`${data}/file`, { force: true });
  await pollUntil(
    platform,
    { timeoutMs: 60_000, intervalMs: 100 },
    async () => (await volumes.usage(volume, data)).usedBytes === 0 || undefined,
  );
  const outcome = write({ data }, "file", 12);
  const { capacityBytes = 0, usedBytes = 0, availableBytes = 0 } = await volumes.usage(volume, data);
  sizes.push([outcome, ...[capacityBytes, usedBytes, availableBytes].map((bytes) => Math.round(bytes / 2 ** 20))]);
}
console.log(JSON.stringify({ sizes, quotas: isNew ? await tryQuotas(pools!.get(root)!, root) : undefined }));
pools!.close();
