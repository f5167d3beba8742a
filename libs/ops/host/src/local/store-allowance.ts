// A server reads its whole store when it starts, and a new member receives all of it, so the waits for both grow with it.
import { join } from "node:path";
import type { ClusterPaths, ClusterSpec } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";

/** Generous, because the files are compressed and all servers share one machine. */
const allowanceMsPerMiB = 200;

/** The time to add to a wait for servers, by the size of the largest database on disk. */
export async function storeAllowanceMs(
  platform: Platform,
  { masters: servers }: ClusterSpec,
  paths: ClusterPaths,
): Promise<number> {
  const sizes = await Promise.all(
    servers.map(({ name }) => folderBytes(platform, join(paths.member(name), "member", "db"))),
  );
  return Math.round(Math.max(0, ...sizes) / 2 ** 20) * allowanceMsPerMiB;
}

/** The folder may not exist yet, and a running server deletes files. */
async function folderBytes(platform: Platform, folder: string): Promise<number> {
  const names = await platform.files.readdir(folder).catch(() => []);
  const files = await Promise.all(names.map((name) => platform.files.stat(join(folder, name)).catch(() => undefined)));
  return files.reduce((sum, file) => sum + (file?.size ?? 0), 0);
}
