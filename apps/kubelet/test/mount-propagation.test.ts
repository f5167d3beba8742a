import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { mountTmpfs, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { containerMounts } from "../src/volumes/container-mounts.ts";
import { needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

t.test("on a private mount, only a CSI driver's directories can propagate", needsRoot, async (t) => {
  const node = await volumeNode(t);
  const { directories, isolatedFiles } = node;
  const disk = join(directories.root, "kubelet");
  await mountTmpfs(disk, ["size=1m"], { platform: systemPlatform });
  await runCommand("mount", ["--make-private", disk], { platform: systemPlatform });
  await mkdir(join(disk, "pods"));
  const mount = async (path: string, mountPropagation: string) => {
    const container = { name: "c", volumeMounts: [{ name: "v", mountPath: "/v", mountPropagation }] };
    const pod = podWith("uid", { hostPath: { path, type: "Directory" } }, { containers: [container] });
    const fixed = { dns: { domain: "test" }, attempt: 0, podIps: [], env: new Map(), recursiveReadOnly: false };
    const volumes = (await node.setUp(pod)).podVolumes.paths;
    return (
      await containerMounts(systemPlatform, {
        ...fixed,
        isolatedFiles,
        directories,
        pod,
        container,
        volumes,
      })
    )[0];
  };
  await t.rejects(mount(disk, "HostToContainer"), { name: "ConfigError", message: `"mount --make-rshared ${disk}"` });
  t.match(await mount("/var/lib/kubelet/pods", "Bidirectional"), {
    hostPath: join(disk, "pods"),
    propagation: "rshared",
  });
});
