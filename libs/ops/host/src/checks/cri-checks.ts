// A host's CRI runtime: whether it responds, and whether a new host should use it.
import { hasWorker, type HostOutline } from "@triarch/host-files";
import { typedSettings, type Settings } from "@triarch/plans";
import { findCniPluginDir, hasCommand, systemCriEndpoint } from "@triarch/machine";
import type { Platform, WithPlatform } from "@triarch/platform";
import { advisory, check, type Check } from "./check.ts";
import { checkPlugin, kubeletArgument } from "./worker-checks.ts";

export async function checkCriRuntime(platform: Platform, host: HostOutline): Promise<readonly Check[]> {
  const endpoint = endpointOf(host);
  const remedy =
    'start containerd or CRI-O, or set --container-runtime-endpoint; if /etc/containerd/config.toml has "cri" in disabled_plugins, remove it and restart containerd';
  const responds = check("CRI runtime", await servesCri(endpoint), `no CRI v1 runtime responds at ${endpoint}`, remedy);
  // A third-party network installs its plugins later, and the node's Ready condition names those that are missing.
  if (responds.result !== "ok" || kubeletArgument(host, "cni-conf-dir") !== undefined) return [responds];
  const pluginDirs = await (await import("@triarch/runtime-cri")).criPluginDirs(endpoint);
  return pluginDirs === undefined ? [responds] : [responds, checkRuntimePlugins(platform, pluginDirs)];
}

function endpointOf({ settings }: HostOutline): string {
  return typedSettings(settings).containerRuntimeEndpoint ?? systemCriEndpoint();
}

/** It may pull the image. A warning, because an import needs an installed host. @returns only findings */
export async function checkSandboxImage(host: HostOutline): Promise<readonly Check[]> {
  if (!hasWorker(host) || typedSettings(host.settings).runtime !== "cri") return [];
  // The kubelet pulls it then, and a failure is the event of a pod.
  if (host.settings["private-registry"] !== undefined) return [];
  const problem = await (await import("@triarch/runtime-cri")).sandboxImageProblem(endpointOf(host));
  const remedy =
    "let the runtime reach that registry, name a mirror in the setting private-registry, or run `triarch image import FILE`";
  return problem === undefined ? [] : [advisory(check("sandbox image", false, problem, remedy))];
}

/** The runtime runs the plugins, from folders of its own. A warning, because pods with hostNetwork need none. */
function checkRuntimePlugins(platform: Platform, pluginDirs: readonly string[]): Check {
  const installedDir = findCniPluginDir({ platform });
  const remedy = `the runtime cannot give pods a network: set bin_dir to "${installedDir}" (from containerd 2.1 on, add it to bin_dirs) in the cni section of containerd's configuration, or add it to CRI-O's plugin_dirs, and restart the runtime`;
  return {
    ...advisory(checkPlugin(platform, pluginDirs, { plugin: "bridge", remedy })),
    name: "runtime's CNI plugins",
  };
}

/** For a new host without --runtime: CRI if an endpoint is given, or if the machine has no Docker but a CRI runtime. */
export async function withDetectedRuntime(settings: Settings, { platform }: WithPlatform): Promise<Settings> {
  if (settings.runtime !== undefined) return settings;
  if (typedSettings(settings).containerRuntimeEndpoint !== undefined) return { ...settings, runtime: "cri" };
  const hasDocker = platform.files.existsSync("/var/run/docker.sock") || (await hasCommand("dockerd", { platform }));
  if (hasDocker) return settings;
  // One that is stopped, or has its CRI plugin disabled, is still the machine's runtime. Its check names the remedy.
  const isInstalled = (await hasCommand("containerd", { platform })) || (await hasCommand("crio", { platform }));
  return isInstalled || (await servesCri(systemCriEndpoint())) ? { ...settings, runtime: "cri" } : settings;
}

async function servesCri(endpoint: string): Promise<boolean> {
  return (await (await import("@triarch/runtime-cri")).criVersion(endpoint)) !== undefined;
}
