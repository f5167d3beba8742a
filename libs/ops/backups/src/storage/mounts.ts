// Which file system a path is on.
import { basename, dirname, join } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";

export interface Mount {
  readonly point: string;
  readonly type: string;
}

const networkTypes =
  /^(?:nfs4?|cifs|smb3|ceph|lustre|fuse\.(?:sshfs|glusterfs|ceph-fuse|s3fs|rclone|gcsfuse|juicefs))$/;

/** In the order of mounting. Empty on a system without /proc. */
export async function readMounts(platform: Platform): Promise<Mount[]> {
  const table = (await platform.files.readFile("/proc/self/mounts", "utf8").catch(ignoreMissing)) ?? "";
  return table.split("\n").flatMap((line) => {
    const [, escaped, type] = line.split(" ");
    if (escaped === undefined || type === undefined) return [];
    const point = escaped.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
    return [{ point, type }];
  });
}

/** @param path without symbolic links */
export function mountOf(mounts: readonly Mount[], path: string): Mount {
  const above = mounts.filter(({ point }) => isWithin(path, point));
  return above.sort((left, right) => left.point.length - right.point.length).at(-1) ?? { point: "/", type: "" };
}

export function isWithin(path: string, folder: string): boolean {
  return join(path, "/").startsWith(join(folder, "/"));
}

export function isNetworkMount({ type }: Mount): boolean {
  return networkTypes.test(type);
}

/** Resolves the symbolic links of a path whose end may not exist. */
export async function resolveExisting(platform: Platform, path: string): Promise<string> {
  return (
    (await platform.files.realpath(path).catch(ignoreMissing)) ??
    join(await resolveExisting(platform, dirname(path)), basename(path))
  );
}
