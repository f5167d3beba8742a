// Loads an image archive into the runtime of this machine's nodes, for machines without a registry.
import { resolve } from "node:path";
import { criEndpointOf, type Topology } from "@triarch/host-files";
import {
  dockerClient,
  dockerVersion,
  importIntoContainerd,
  loadDockerImages,
  runCommand,
  systemCriEndpoint,
} from "@triarch/machine";
import { messageOf, OperationError, usageError } from "@triarch/operation";
import { systemPlatform, type OnPlatform, type Platform } from "@triarch/platform";

const importTimeoutMs = 1_800_000;

/** @returns the runtimes that have the images now. @throws OperationError */
export async function importImage(
  topology: Topology,
  file: string,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<readonly string[]> {
  const { runtime, workers } = topology;
  if ((await platform.files.stat(file).catch(() => undefined))?.isFile() !== true) {
    throw usageError(`${file} is not a file`, "pass an archive from `docker save` or `ctr images export`");
  }
  if (runtime === "hollow" || workers.length === 0) {
    throw usageError(`${topology.paths.root} has no node that runs containers`, "import the image on each worker");
  }
  if (runtime === "docker") {
    if ((await dockerVersion()) === undefined) throw notRunning("the Docker Engine");
    return [`Docker (${(await loadDockerImages(dockerClient(), file).catch(rejected(file))).join(", ")})`];
  }
  const { criVersion } = await import("@triarch/runtime-cri");
  const done = [];
  for (const worker of workers) {
    const endpoint = criEndpointOf(topology, worker) ?? systemCriEndpoint();
    const version = await criVersion(endpoint);
    if (version === undefined) throw notRunning(`the runtime at ${endpoint}`);
    await importIntoCri(platform, version, endpoint, resolve(file)).catch(rejected(file));
    done.push(`${version} of ${worker.name}`);
  }
  return done;
}

/** CRI has no import, so each runtime needs its own tool. CRI-O shares its image store with Podman. */
function importIntoCri(platform: Platform, version: string, endpoint: string, file: string): Promise<unknown> {
  if (!version.startsWith("cri-o ")) return importIntoContainerd(endpoint, file);
  return runCommand("podman", ["load", "--input", file], { timeoutMs: importTimeoutMs }, { platform });
}

function notRunning(what: string): OperationError {
  return new OperationError("notRunning", `${what} does not respond`, {
    remedy: "start it, and run the command as root",
  });
}

function rejected(file: string): (error: unknown) => never {
  return (error) => {
    const remedy =
      "pass an archive from `docker save`, for this machine's architecture; containerd needs ctr, and CRI-O podman";
    throw new OperationError("hostCheckFailed", `cannot import ${file}: ${messageOf(error)}`, { remedy });
  };
}
