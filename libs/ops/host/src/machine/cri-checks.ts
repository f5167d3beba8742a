// A host's CRI runtime: whether it responds, and whether a new host should use it.
import { setting, type Settings } from "@triarch/host-plan";
import { hasCommand, systemCriEndpoint } from "@triarch/machine";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import { check, type Check } from "./check.ts";

export async function checkCriRuntime(settings: Settings): Promise<Check> {
  const endpoint = setting(settings, "container-runtime-endpoint") || systemCriEndpoint();
  const remedy = "start containerd with its CRI plugin enabled, or CRI-O, or set --container-runtime-endpoint";
  return check("CRI runtime", await servesCri(endpoint), `no CRI v1 runtime responds at ${endpoint}`, remedy);
}

/** For a new host without --runtime: CRI if an endpoint is given, or if the machine has no Docker but a CRI runtime. */
export async function withDetectedRuntime(
  settings: Settings,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<Settings> {
  if (settings.runtime !== undefined) return settings;
  if (setting(settings, "container-runtime-endpoint") !== "") return { ...settings, runtime: "cri" };
  const hasDocker = platform.files.existsSync("/var/run/docker.sock") || (await hasCommand("dockerd", { platform }));
  return !hasDocker && (await servesCri(systemCriEndpoint())) ? { ...settings, runtime: "cri" } : settings;
}

async function servesCri(endpoint: string): Promise<boolean> {
  return (await (await import("@triarch/runtime-cri")).criVersion(endpoint)) !== undefined;
}
