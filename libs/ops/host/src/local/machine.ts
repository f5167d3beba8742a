// Makes the machine ready for a cluster: chooses the runtime, installs what is missing, starts Docker or the workers'
// containerd, and builds the local image.
import type { ClusterPaths, Runtime, Topology, WorkerPlan } from "@triarch/host-files";
import {
  dockerClient,
  dockerVersion,
  ensureLocalImage,
  hasCommand,
  installCommand,
  installPackages,
  localImage,
  missingPackages,
  importLocalImages,
  startContainerd,
  startDockerEngine,
  volumePackages,
  workerPackages,
  type SystemPackage,
} from "@triarch/machine";
import { OperationError, type Progress } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

export interface MachineOptions {
  /** Undefined: containers where that is possible. */
  readonly wanted: Runtime | undefined;
  readonly systemPackages: boolean;
  readonly paths: ClusterPaths;
}

function containerdPackage(platform: Platform): SystemPackage {
  return {
    name: "containerd",
    purpose: "container runtime",
    present: async () => (await hasCommand("containerd", { platform })) && (await hasCommand("ctr", { platform })),
  };
}

export async function prepareMachine(
  platform: Platform,
  options: MachineOptions,
  progress: Progress,
): Promise<Runtime> {
  if (options.wanted === "hollow") return "hollow";
  const hasOnlyContainerd =
    !(await hasCommand("dockerd", { platform })) && (await containerdPackage(platform).present());
  const runtime = options.wanted ?? (hasOnlyContainerd ? "cri" : "docker");
  const packages = workerPackages.map((needed) =>
    runtime === "cri" && needed.name === "docker.io" ? containerdPackage(platform) : needed,
  );
  const obstacle = await obstacleToContainers(platform, options, packages);
  if (obstacle !== undefined) {
    if (options.wanted !== undefined)
      throw new OperationError("hostCheckFailed", obstacle.what, { remedy: obstacle.remedy });
    progress.note(`${obstacle.what}: using the hollow runtime (simulated containers). ${obstacle.remedy}.`);
    return "hollow";
  }
  const missing = await missingPackages(packages);
  if (missing.length > 0) {
    const list = missing.map((one) => `${one.name} (${one.purpose})`).join(", ");
    await progress.step(
      "Installing system packages",
      async (step) => {
        step.detail(list);
        await installPackages(missing);
      },
      () => list,
    );
  }
  await installVolumePackages(platform, options, progress);
  if (runtime === "cri") return runtime;
  await progress.step(
    "Docker Engine",
    async (step) => {
      const running = await dockerVersion();
      if (running !== undefined) return running;
      step.detail("not running; starting dockerd");
      return `${await startDockerEngine("/var/log/triarch")}, started now`;
    },
    (version) => version,
  );
  await progress.step(
    "Local image",
    async () => ensureLocalImage(dockerClient()),
    (built) => `${localImage}${built ? ", built from the machine's busybox" : ""}`,
  );
  return "docker";
}

/** Pods run without them, so a failure is only a note. */
async function installVolumePackages(platform: Platform, options: MachineOptions, progress: Progress): Promise<void> {
  const missing = await missingPackages(volumePackages);
  if (missing.length === 0) return;
  const names = missing.map(({ name }) => name).join(", ");
  if (options.systemPackages && (await hasCommand("apt-get", { platform }))) {
    const installation = progress.step(
      "Installing packages for volumes",
      () => installPackages(missing),
      () => names,
    );
    if ((await Promise.allSettled([installation]))[0].status === "fulfilled") return;
  }
  progress.note(
    `${names} not installed, so volumes may get no points or backups. Install with: ${await installCommand(missing)}`,
  );
}

/** Starts each worker's containerd in its network namespace, which must exist. */
export async function startAgentRuntimes({ workers }: Topology, progress: Progress): Promise<void> {
  const starts = (): Promise<string[]> =>
    Promise.all(workers.flatMap(({ containerd }) => containerd ?? []).map(startAgentRuntime));
  await progress.step(
    "Container runtimes",
    starts,
    ([version = "containerd"]) => `${version} for each agent, with ${localImage}`,
  );
}

/** @returns its version */
export async function startAgentRuntime(instance: NonNullable<WorkerPlan["containerd"]>): Promise<string> {
  const { criVersion } = await import("@triarch/runtime-cri");
  const version = await startContainerd(instance, criVersion);
  await importLocalImages(instance);
  return version;
}

interface Obstacle {
  readonly what: string;
  readonly remedy: string;
}

async function obstacleToContainers(
  platform: Platform,
  options: MachineOptions,
  packages: readonly SystemPackage[],
): Promise<Obstacle | undefined> {
  if (process.platform !== "linux")
    return { what: `no containers on ${process.platform}`, remedy: "run on Linux for real ones" };
  if (platform.process.getuid?.() !== 0)
    return { what: "not running as root", remedy: "For real containers, run as root with a new data directory" };
  const missing = await missingPackages(packages);
  if (missing.length === 0) return undefined;
  const what = `${missing.map(({ name }) => name).join(", ")} not installed`;
  const remedy = `Install with: ${await installCommand(missing)}`;
  if (!options.systemPackages) return { what: `${what} (and --no-system-packages was given)`, remedy };
  return (await hasCommand("apt-get", { platform })) ? undefined : { what: `${what} and there is no apt-get`, remedy };
}
