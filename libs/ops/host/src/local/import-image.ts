// Loads an image archive into the runtime of this machine's nodes, for machines without a registry.
import { arch } from "node:os";
import { join } from "node:path";
import { criEndpointOf, type Topology } from "@triarch/host-files";
import { dockerClient, dockerVersion, importMarkerName, streamIntoDocker, systemCriEndpoint } from "@triarch/machine";
import { messageOf, OperationError, usageError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";

const standardInputs = ["-", "/dev/stdin"];

/**
 * @param file may be a pipe; `-` is the standard input
 * @returns the runtimes that have the images now
 * @throws OperationError
 */
export async function importImage(
  topology: Topology,
  file: string,
  { platform }: WithPlatform,
): Promise<readonly string[]> {
  const { runtime, workers } = topology;
  const isPipe = await requireArchive(platform, file);
  if (runtime === "hollow" || workers.length === 0) {
    throw usageError(`${topology.paths.root} has no node that runs containers`, "import the image on each worker");
  }
  const { files } = platform;
  let open = (): AsyncIterable<Uint8Array> =>
    standardInputs.includes(file) ? (platform.process.stdin as AsyncIterable<Buffer>) : files.createReadStream(file);
  await using cleanup = new AsyncDisposableStack();
  if (isPipe && runtime !== "docker" && workers.length > 1) {
    // Each worker's runtime reads it. The copy has no name, so an interruption leaves nothing.
    const path = join(topology.paths.root, `import-${platform.random.uuid()}`);
    const copy = cleanup.use(await files.open(path, "wx+", 0o600));
    await files.unlink(path);
    await files.writeFile(copy, open());
    open = () => files.createReadStream(`/proc/self/fd/${copy.fd}`);
  }
  const { decompressed, importable } = await import("@triarch/registries");
  const format = runtime === "docker" ? "docker" : "oci";
  const architecture = arch() === "x64" ? "amd64" : arch();
  async function* read(): AsyncGenerator<Uint8Array> {
    yield* importable(decompressed(platform, open(), "pass"), { format, architecture });
  }
  const done = await load(topology, read, file === "-" ? "the standard input" : file);
  // Without the marker, the Node only lists the images later.
  for (const { dataDir } of workers)
    await files.writeFile(join(dataDir, importMarkerName), "\n", { mode: 0o600 }).catch(() => undefined);
  return done;
}

/** @returns whether it can be read only once */
async function requireArchive(platform: Platform, file: string): Promise<boolean> {
  if (standardInputs.includes(file)) {
    if (platform.process.stdin.isTTY !== true) return true;
    throw usageError("the standard input is a terminal", "run `docker save IMAGE | triarch image import -`");
  }
  const stats = await platform.files.stat(file).catch(() => undefined);
  if (stats !== undefined && (stats.isFile() || stats.isFIFO())) return stats.isFIFO();
  throw usageError(`${file} is not a file`, "pass an archive from `docker save` or `ctr images export`");
}

async function load(
  topology: Topology,
  read: () => AsyncIterable<Uint8Array>,
  name: string,
): Promise<readonly string[]> {
  if (topology.runtime === "docker") {
    if ((await dockerVersion()) === undefined) throw notRunning("the Docker Engine");
    return [`Docker (${(await streamIntoDocker(dockerClient(), read()).catch(rejected(name))).join(", ")})`];
  }
  const { criVersion, streamIntoCri } = await import("@triarch/runtime-cri");
  const done = [];
  for (const worker of topology.workers) {
    const endpoint = criEndpointOf(topology, worker) ?? systemCriEndpoint();
    const version = await criVersion(endpoint);
    if (version === undefined) throw notRunning(`the runtime at ${endpoint}`);
    await streamIntoCri(endpoint, read()).catch(rejected(name));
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
      "pass an archive from `docker save`, for this machine's architecture; containerd needs ctr, CRI-O podman, and an archive in bzip2, lz4 or xz that program";
    throw new OperationError("hostCheckFailed", `cannot import ${file}: ${messageOf(error)}`, { remedy });
  };
}
