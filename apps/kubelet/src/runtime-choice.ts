// Creates the runtime that the flags name. Only that runtime's code is loaded.
import { join } from "node:path";
import { defaultLogLimits, type NodeRuntime } from "@triarch/cri";
import { dockerClient, ensureLocalImage, localImage, systemCriEndpoint } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { HollowRuntimeOptions } from "@triarch/runtime-hollow";
import type { NetworkCheck } from "./node/node-agent.ts";

export interface RuntimeFlags {
  readonly runtime: string;
  readonly containerRuntimeEndpoint?: string;
  readonly nodeName: string;
  readonly nodeIp: string;
  readonly clusterId: string;
  readonly dataDir: string;
  readonly containerLogDir?: string;
  readonly containerLogMaxSize?: number;
  readonly containerLogMaxFiles?: number;
  readonly pauseImage: string;
  readonly privateRegistry?: string;
  readonly imagesDir?: string;
  readonly cniPluginDir?: string;
  readonly cniConfDir?: string;
  readonly runtimeRequestTimeout?: number;
}

/** @throws Error if a flag does not apply to the runtime */
export function validateRuntimeFlags({ runtime, pauseImage, containerRuntimeEndpoint }: RuntimeFlags): void {
  if (!["docker", "cri", "hollow"].includes(runtime))
    throw new Error(`--runtime ${runtime}: use docker, cri or hollow`);
  if (runtime === "cri" && pauseImage !== localImage)
    throw new Error("--pause-image applies to Docker; set the sandbox image in the CRI runtime's own configuration");
  if (runtime !== "cri" && containerRuntimeEndpoint !== undefined)
    throw new Error("--container-runtime-endpoint needs --runtime cri");
}

/** @throws Error if the runtime does not respond */
export async function createRuntime(
  platform: Platform,
  flags: RuntimeFlags,
  warn: (message: string) => void = () => undefined,
  onRunning?: HollowRuntimeOptions["onRunning"],
): Promise<NodeRuntime> {
  const { runtime, nodeName, containerRuntimeEndpoint: endpoint } = flags;
  if (runtime === "cri") {
    const { createCriRuntime } = await import("@triarch/runtime-cri");
    return createCriRuntime({
      ...commonOptions(flags),
      endpoint: endpoint ?? systemCriEndpoint(),
      logDir: logDirOf(flags),
    });
  }
  if (runtime === "docker") return dockerRuntime(platform, flags, warn);
  return (await import("@triarch/runtime-hollow")).createHollowRuntime({ clock: platform.clock, nodeName, onRunning });
}

/** The check of the third-party network that the flags name, if they name one. */
export async function createNetworkCheck(flags: RuntimeFlags): Promise<NetworkCheck | undefined> {
  const { runtime, cniConfDir: confDir, cniPluginDir: pluginDir, containerRuntimeEndpoint: endpoint } = flags;
  if (confDir === undefined || runtime === "hollow") return undefined;
  if (runtime === "cri")
    return (await import("@triarch/runtime-cri")).providerNetworkCheck(endpoint ?? systemCriEndpoint(), confDir);
  const { PodNetwork } = await import("@triarch/cni");
  const network = new PodNetwork({ stateDir: commonOptions(flags).stateDir, confDir, pluginDir });
  return () => network.problem();
}

async function dockerRuntime(
  platform: Platform,
  flags: RuntimeFlags,
  warn: (message: string) => void,
): Promise<NodeRuntime> {
  const { createDockerRuntime } = await import("@triarch/runtime-docker");
  const { pauseImage: image, cniPluginDir } = flags;
  const docker = dockerClient();
  const restorePauseImage = async (): Promise<void> => {
    if (image === localImage) await ensureLocalImage(docker);
    else if ((await runtime.imageId(image)) === undefined) await runtime.pullImage(image);
  };
  const runtime = createDockerRuntime({
    ...commonOptions(flags),
    docker,
    ...(cniPluginDir !== undefined && { cniPluginDir }),
    pause: { image },
    logs: { logDir: logDirOf(flags), stateDir: join(flags.dataDir, "log-links"), warn },
    restorePauseImage,
  });
  // This call has a timeout, so a hung engine is reported instead of blocking the start.
  await runtime.version();
  // A mirror or the images folder can provide another image only once the kubelet runs.
  const mayComeLater = (): boolean =>
    Boolean(flags.privateRegistry) || platform.files.existsSync(flags.imagesDir ?? "");
  if (image === localImage || !mayComeLater()) await restorePauseImage();
  return runtime;
}

export function logDirOf({ containerLogDir, dataDir }: RuntimeFlags): string {
  return containerLogDir ?? join(dataDir, "container-logs");
}

export function cniStateDir(dataDir: string): string {
  return join(dataDir, "cni");
}

function commonOptions(flags: RuntimeFlags) {
  const { clusterId, nodeName, nodeIp, cniConfDir, dataDir, runtimeRequestTimeout: timeoutMs } = flags;
  const logLimits = {
    fileBytesMax: flags.containerLogMaxSize ?? defaultLogLimits.fileBytesMax,
    filesMax: flags.containerLogMaxFiles ?? defaultLogLimits.filesMax,
  };
  return { clusterId, nodeName, nodeIp, cniConfDir, stateDir: cniStateDir(dataDir), timeoutMs, logLimits };
}
