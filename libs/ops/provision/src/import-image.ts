// Loads an image archive into the runtime of this machine's nodes, for machines without a registry.
import { resolve } from "node:path";
import { criEndpointOf, type Topology } from "@triarch/host-files/internal";
import { dockerClient, dockerVersion, loadDockerImages, systemCriEndpoint } from "@triarch/machine/internal";
import { messageOf, OperationError, usageError } from "@triarch/operation";
import type { WithPlatform } from "@triarch/platform";

/** @returns the runtimes that have the images now. @throws OperationError */
export async function importImage(
  topology: Topology,
  file: string,
  { platform }: WithPlatform,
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
  const { criVersion, importIntoCri } = await import("@triarch/runtime-cri");
  const done = [];
  for (const worker of workers) {
    const endpoint = criEndpointOf(topology, worker) ?? systemCriEndpoint();
    const version = await criVersion(endpoint);
    if (version === undefined) throw notRunning(`the runtime at ${endpoint}`);
    await importIntoCri(endpoint, resolve(file)).catch(rejected(file));
    done.push(`${version} of ${worker.name}`);
  }
  return done;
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
