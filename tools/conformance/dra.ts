// The DRA suite's surroundings. Its test driver runs inside e2e.test, and reaches each kubelet through a proxy in a pod.
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { imageFromBinaries, removeImages, type ImageContent } from "../../test/addons/images.ts";
import type { TestCluster } from "../../test/support/cluster.ts";
import { imagesOf } from "./images.ts";

/** Each agent gets a folder of its own for the sample device plugin. */
export const draClusterFlags = ["--kubelet-arg=device-plugin-dir=device-plugins"];

/** Its driver has the runtime mount a file from the kubelet's folder, which differs between the agents of one machine. */
export function needsKubeletFolder(test: string): boolean {
  return test.includes("[DRA] metadata ");
}

/** Leaves one agent to the tests. @returns the flags that tell them its folder */
export async function useOneAgent(cluster: TestCluster): Promise<string[]> {
  await cluster.mustKubectl(["cordon", "w2"]);
  return [`--kubelet-root-dir=${join(cluster.dataDir, "w1/kubelet")}`];
}

/**
 * Builds the few images that these tests run, on busybox, except those that Docker has. It needs Go. They would not do
 * for the other suites, so they are removed with `resources`.
 */
export async function buildDraImages(e2e: string, resources: AsyncDisposableStack): Promise<void> {
  const devicePlugin = process.env["SAMPLE_DEVICE_PLUGIN"];
  if (devicePlugin === undefined)
    throw new Error("stand-in images need SAMPLE_DEVICE_PLUGIN, the path of Kubernetes' sample-device-plugin");
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-proxy-"));
  const [proxy, source] = [join(folder.path, "proxy"), join(import.meta.dirname, "socket-proxy/main.go")];
  await runCommand("env", ["CGO_ENABLED=0", "go", "build", "-o", proxy, source], { timeoutMs: 600_000, platform });
  const contents = new Map<string, ImageContent>([
    ["busybox", { programs: {}, instructions: ['CMD ["sh"]'] }],
    ["pause", { programs: {}, instructions: ['CMD ["sleep", "2147483647"]', "USER 65535:65535"] }],
    ["hostpathplugin", { programs: { "/hostpathplugin": proxy } }],
    ["sample-device-plugin", { programs: { "/plugin": devicePlugin }, instructions: ['ENTRYPOINT ["/plugin"]'] }],
  ]);
  const present = (await runCommand("docker", ["images", "--format", "{{.Repository}}:{{.Tag}}"], { platform })).split(
    "\n",
  );
  for (const tag of await imagesOf(e2e)) {
    const content = contents.get(/([^/]+):/.exec(tag)?.[1] ?? "");
    if (content === undefined || present.includes(tag)) continue;
    resources.defer(() => removeImages([tag]));
    await imageFromBinaries(tag, content);
  }
}
