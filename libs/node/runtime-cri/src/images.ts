// Inspects, pulls, removes and extracts images.
import { mkdtemp, rmdir } from "node:fs/promises";
import type { ImageInfo, PullOptions } from "@triarch/cri";
import { ctr, runCommand } from "@triarch/machine";
import type { Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";

/** CRI reports no progress. containerd 1.7 and later cancel a stalled pull themselves. */
const pullTimeoutMs = 3_600_000;
const extractTimeoutMs = 600_000;

export async function imageInfo(connection: Connection, reference: string): Promise<ImageInfo | undefined> {
  const { image } = await connection.call(cri.imageStatus, { image: { image: validated(reference) } });
  return image && { id: image.id, user: image.uid === undefined ? image.username : String(image.uid.value) };
}

export async function pullImage(connection: Connection, image: string, options: PullOptions): Promise<string> {
  const request = { image: { image: validated(image) }, auth: options.credentials };
  await connection.call(cri.pullImage, request, { timeoutMs: pullTimeoutMs, signal: options.signal });
  const pulled = await imageInfo(connection, image);
  if (pulled === undefined) throw new Error(`image ${image} is missing after the pull`);
  return pulled.id;
}

/** CRI would remove an image that is in use, by any client of the runtime. @returns false if it is */
export async function removeImage(connection: Connection, reference: string): Promise<boolean> {
  const { image } = await connection.call(cri.imageStatus, { image: { image: validated(reference) } });
  if (image === undefined) return true;
  const names = new Set([image.id, ...image.digests]);
  const { items } = await connection.call(cri.listImageUsers, {});
  if (items.some(({ imageRef, imageId }) => names.has(imageRef) || names.has(imageId))) return false;
  await connection.call(cri.removeImage, { image: { image: image.id } });
  return true;
}

/** CRI cannot read an image's files, so this needs containerd's own API. */
export async function extractImage(connection: Connection, image: string, directory: string): Promise<void> {
  const info = await imageInfo(connection, image);
  if (info === undefined) throw new Error(`image ${image} is not present`);
  const mountPoint = await mkdtemp(`${directory}.mount-`);
  try {
    await ctr(connection.socketPath, ["images", "mount", info.id, mountPoint]).catch((cause: unknown) => {
      throw new Error(`image volumes need containerd and its ctr command: ${String(cause)}`, { cause });
    });
    try {
      const archive = ["--archive", "--no-target-directory", mountPoint, directory];
      await runCommand("cp", archive, { timeoutMs: extractTimeoutMs });
    } finally {
      await ctr(connection.socketPath, ["images", "unmount", "--rm", mountPoint]);
    }
  } finally {
    await rmdir(mountPoint);
  }
}

function validated(image: string): string {
  if (/^[\w[][\w.:@/[\]-]*$/.test(image) && !image.includes("..")) return image;
  throw new Error(`invalid image reference ${JSON.stringify(image)}`);
}
