// The programs that a host needs for pods and Services, and its container engine.
import { join } from "node:path";
import { hasWorker, type HostOutline } from "@triarch/host-files";
import { setting, settingList } from "@triarch/host-plan";
import {
  dockerClient,
  dockerVersion,
  installCommand,
  missingPackages,
  workerPackages,
  type SystemPackage,
} from "@triarch/machine";
import { systemPlatform, type OnPlatform, type Platform } from "@triarch/platform";
import { check, type Check } from "./check.ts";

/** What the checks need of `docker info`. */
export interface EngineInfo {
  readonly OperatingSystem?: string;
  readonly SecurityOptions?: readonly string[] | null;
}

const networkPackages = ["iproute2", "iptables", "conntrack"];

export async function checkPackages(
  platform: Platform,
  host: HostOutline,
  packages: readonly SystemPackage[] = workerPackages,
): Promise<readonly Check[]> {
  const pluginDir = hasWorker(host) ? kubeletArgument(host, "cni-plugin-dir") : undefined;
  const isReplaced: Readonly<Record<string, boolean>> = {
    "docker.io": setting(host.settings, "runtime") !== "docker",
    "containernetworking-plugins": pluginDir !== undefined,
    "busybox-static":
      setting(host.settings, "runtime") !== "docker" || kubeletArgument(host, "pause-image") !== undefined,
  };
  const needed = packages.filter(
    ({ name }) => networkPackages.includes(name) || (hasWorker(host) && !isReplaced[name]),
  );
  const missing = await missingPackages(needed);
  const names = missing.map(({ name }) => name).join(", ");
  const checks = [check("packages", missing.length === 0, `not installed: ${names}`, await installCommand(missing))];
  if (pluginDir === undefined) return checks;
  // A third-party network names its own plugins, but every pod gets a loopback interface.
  const plugin = join(pluginDir, kubeletArgument(host, "cni-conf-dir") === undefined ? "bridge" : "loopback");
  const remedy = "install the CNI plugins there, or correct --kubelet-arg cni-plugin-dir";
  return [...checks, check("CNI plugins", platform.files.existsSync(plugin), `${plugin} does not exist`, remedy)];
}

/** The value of the last `--kubelet-arg NAME=VALUE`. */
function kubeletArgument({ settings }: HostOutline, name: string): string | undefined {
  const args = settingList(settings, "kubelet-arg").map((arg) => arg.replace(/^-*/, ""));
  return args.findLast((arg) => arg.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** An engine elsewhere is not contacted. */
export async function checkDockerEngine(
  engine?: string,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<Check> {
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
  const isRootless = SecurityOptions?.includes("name=rootless") === true;
  return check("Docker Engine", !isRootless, "the Docker Engine is rootless", remedy);
}
