// The programs that a host needs for pods and Services, and its container engine.
import { join } from "node:path";
import { parsePluginDirs } from "@triarch/cni";
import { hasWorker, type HostOutline } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import {
  dockerClient,
  dockerVersion,
  installCommand,
  missingPackages,
  systemCriEndpoint,
  workerPackages,
  type SystemPackage,
} from "@triarch/machine";
import type { Platform, WithPlatform } from "@triarch/platform";
import { advisory, check, type Check } from "./check.ts";
import type { RunProgram } from "./network/firewall-checks.ts";

/** What the checks need of `docker info`. */
export interface EngineInfo {
  readonly OperatingSystem?: string;
  readonly SecurityOptions?: readonly string[] | null;
}

const networkPackages = ["iproute2", "iptables", "conntrack"];
/** The kubelet's default threshold for evictions. */
const freeShareMin = 0.05;

export async function checkPackages(
  platform: Platform,
  host: HostOutline,
  packages: readonly SystemPackage[] = workerPackages,
): Promise<readonly Check[]> {
  const pluginDir = hasWorker(host) ? kubeletArgument(host, "cni-plugin-dir") : undefined;
  const isReplaced: Readonly<Record<string, boolean>> = {
    "docker.io": typedSettings(host.settings).runtime !== "docker",
    "containernetworking-plugins": pluginDir !== undefined,
    "busybox-static":
      typedSettings(host.settings).runtime !== "docker" || kubeletArgument(host, "pause-image") !== undefined,
  };
  const needed = packages.filter(
    ({ name }) => networkPackages.includes(name) || (hasWorker(host) && !isReplaced[name]),
  );
  const missing = await missingPackages(needed);
  const names = missing.map(({ name }) => name).join(", ");
  const checks = [check("packages", missing.length === 0, `not installed: ${names}`, await installCommand(missing))];
  if (pluginDir === undefined) return checks;
  // A third-party network names its own plugins, but every pod gets a loopback interface.
  const plugin = kubeletArgument(host, "cni-conf-dir") === undefined ? "bridge" : "loopback";
  const remedy = "install the CNI plugins there, or add their folder to --kubelet-arg cni-plugin-dir=DIR,DIR";
  return [...checks, checkPlugin(platform, parsePluginDirs(pluginDir), { plugin, remedy })];
}

export function checkPlugin(
  platform: Platform,
  pluginDirs: readonly string[],
  { plugin, remedy }: { readonly plugin: string; readonly remedy: string },
): Check {
  const files = pluginDirs.map((folder) => join(folder, plugin));
  const isPresent = files.some((file) => platform.files.existsSync(file));
  return check("CNI plugins", isPresent, `${files.join(" or ") || plugin} does not exist`, remedy);
}

/** A provider's DaemonSet connects only Nodes to the pod network. Routes may also come from elsewhere, so this warns. */
export function checkRouteToPods(host: HostOutline): readonly Check[] {
  if (hasWorker(host) || typedSettings(host.settings).podRouting !== "none") return [];
  const problem =
    "with --pod-routing none, a network provider connects only nodes, so this server cannot reach webhooks or aggregated APIs";
  const remedy = "add --worker, with --node-taint to keep pods away, or route the pod network to this machine";
  return [advisory(check("route to pods", false, problem, remedy))];
}

/** The value of the last `--kubelet-arg NAME=VALUE`. */
export function kubeletArgument({ settings }: HostOutline, name: string): string | undefined {
  const args = typedSettings(settings).kubeletArg.map((arg) => arg.replace(/^-*/, ""));
  return args.findLast((arg) => arg.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** An engine elsewhere is not contacted. */
export async function checkDockerEngine({
  platform,
  engine,
}: WithPlatform & { readonly engine?: string | undefined }): Promise<Check> {
  const dockerHost = engine ?? platform.process.env["DOCKER_HOST"] ?? "";
  if (dockerHost !== "" && !dockerHost.startsWith("unix://"))
    return check("Docker Engine", false, "DOCKER_HOST names a remote engine", "unset DOCKER_HOST");
  const docker = dockerClient({ timeoutMs: 20_000 });
  if ((await dockerVersion(docker)) === undefined)
    return check("Docker Engine", false, "the Docker Engine does not respond", "systemctl enable --now docker");
  return checkEngineInfo((await docker.info()) as EngineInfo);
}

/** The kubelet enters the namespaces of the processes that the engine reports, so they must be this machine's. */
export function checkEngineInfo({ OperatingSystem = "", SecurityOptions }: EngineInfo): Check {
  const remedy = "install the system's Docker Engine, and unset DOCKER_HOST";
  if (OperatingSystem.includes("Docker Desktop"))
    return check("Docker Engine", false, "Docker Desktop runs containers in a virtual machine", remedy);
  if (SecurityOptions?.includes("name=userns") === true) {
    const problem = "the Docker Engine has userns-remap, so privileged pods and those with hostNetwork cannot start";
    return advisory(
      check("Docker Engine", false, problem, "remove userns-remap from /etc/docker/daemon.json, and restart Docker"),
    );
  }
  const isRootless = SecurityOptions?.includes("name=rootless") === true;
  return check("Docker Engine", !isRootless, "the Docker Engine is rootless", remedy);
}

/** A runtime that does not respond fails a check of its own. @returns only findings */
export async function checkImageDisk(host: HostOutline, run: RunProgram): Promise<readonly Check[]> {
  const folder = await imageFolder(host).catch(() => undefined);
  if (folder === undefined) return [];
  const [, size, free] = /(\d+) +(\d+)$/m.exec((await run("df", ["--output=size,avail", folder])).stdout) ?? [];
  if (size === undefined || Number(free) >= Number(size) * freeShareMin) return [];
  const problem = `under ${100 * freeShareMin}% of the disk of ${folder} is free, so the node will run no pods`;
  return [advisory(check("image disk", false, problem, "free space there"))];
}

async function imageFolder({ settings }: HostOutline): Promise<string | undefined> {
  const { runtime, containerRuntimeEndpoint = systemCriEndpoint() } = typedSettings(settings);
  if (runtime === "cri") return (await import("@triarch/runtime-cri")).criImageFolder(containerRuntimeEndpoint);
  const { imageFolderOf, readEngineInfo } = await import("@triarch/runtime-docker");
  return imageFolderOf(await readEngineInfo(dockerClient({ timeoutMs: 20_000 })));
}
