// What CRI has no call for: importing an image and reading its files. These use `ctr` with containerd, and `podman`,
// which shares its store, with CRI-O.
import { mkdtemp, rmdir } from "node:fs/promises";
import { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { ctr, importIntoContainerd, pipeThrough, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";
import { isCrio, readCrioConfig } from "./crio-config.ts";

const importTimeoutMs = 1_800_000;
const extractTimeoutMs = 600_000;

/** Imports a Docker or OCI archive, which may be compressed with gzip. @throws Error */
export async function importIntoCri(endpoint: string, archive: string): Promise<void> {
  const podmanFlags = await podmanFlagsOf(endpoint);
  if (podmanFlags === undefined) await importIntoContainerd(endpoint, archive);
  else
    await runCommand("podman", [...podmanFlags, "load", "--input", archive], {
      timeoutMs: importTimeoutMs,
      platform: systemPlatform,
    });
}

/** Imports an uncompressed archive. @throws Error */
export async function streamIntoCri(
  endpoint: string,
  archive: AsyncIterable<Uint8Array>,
  signal = AbortSignal.timeout(importTimeoutMs),
): Promise<void> {
  const podmanFlags = await podmanFlagsOf(endpoint);
  const address = endpoint.replace(/^unix:\/\//, "");
  const command: [string, ...string[]] =
    podmanFlags === undefined
      ? ["ctr", "--address", address, "--namespace", "k8s.io", "images", "import", "-"]
      : ["podman", ...podmanFlags, "load", "--quiet"];
  // ctr draws its progress until the end, and nothing in it is needed.
  await finished(Readable.from(pipeThrough(command, archive, { platform: systemPlatform, signal })).resume());
}

export async function copyImageFiles(endpoint: string, imageId: string, directory: string): Promise<void> {
  const podmanFlags = await podmanFlagsOf(endpoint);
  await using mounts = new AsyncDisposableStack();
  const mounting =
    podmanFlags === undefined
      ? mountWithCtr({ endpoint, imageId, beside: directory }, mounts)
      : mountWithPodman(podmanFlags, imageId, mounts);
  const mountPoint = await mounting.catch((cause: unknown) => {
    throw new Error(`image volumes need the command ${podmanFlags ? "podman" : "ctr"}: ${String(cause)}`, { cause });
  });
  await runCommand("cp", ["--archive", "--no-target-directory", mountPoint, directory], {
    timeoutMs: extractTimeoutMs,
    platform: systemPlatform,
  });
}

async function mountWithCtr(
  { endpoint, imageId, beside }: { endpoint: string; imageId: string; beside: string },
  mounts: AsyncDisposableStack,
): Promise<string> {
  const mountPoint = await mkdtemp(`${beside}.mount-`);
  mounts.defer(() => rmdir(mountPoint));
  await ctr(endpoint, ["images", "mount", imageId, mountPoint]);
  mounts.defer(async () => void (await ctr(endpoint, ["images", "unmount", "--rm", mountPoint])));
  return mountPoint;
}

/** The store counts an image's mounts, so pods can share one. */
async function mountWithPodman(
  flags: readonly string[],
  imageId: string,
  mounts: AsyncDisposableStack,
): Promise<string> {
  const mountPoint = await runCommand("podman", [...flags, "image", "mount", imageId], { platform: systemPlatform });
  mounts.defer(
    async () =>
      void (await runCommand("podman", [...flags, "image", "unmount", imageId], { platform: systemPlatform })),
  );
  return mountPoint.trim();
}

/** Undefined unless the runtime is CRI-O. */
async function podmanFlagsOf(endpoint: string): Promise<readonly string[] | undefined> {
  const connection = new Connection(endpoint);
  try {
    const { info } = await connection.call(cri.status, { verbose: true });
    return isCrio(info) ? (await readCrioConfig(endpoint)).podmanFlags : undefined;
  } finally {
    connection.close();
  }
}
