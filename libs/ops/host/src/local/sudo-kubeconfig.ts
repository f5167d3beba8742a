// After `sudo triarch up` the data directory is root's alone, and kubectl runs as the user.
import type { ClusterPaths } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";

/** Beside the data directory. */
export function sudoKubeconfigPath({ root }: ClusterPaths): string {
  return `${root}.sudo-kubeconfig`;
}

/** @returns the kubeconfig that the caller can read: under sudo, a copy that belongs to the user */
export async function kubeconfigForCaller({ files, process }: Platform, paths: ClusterPaths): Promise<string> {
  const [uid, gid] = [Number(process.env["SUDO_UID"]), Number(process.env["SUDO_GID"])];
  if (process.getuid?.() !== 0 || !Number.isInteger(uid) || !Number.isInteger(gid) || uid === 0)
    return paths.kubeconfig;
  const copy = sudoKubeconfigPath(paths);
  const content = await files.readFile(paths.kubeconfig);
  // The folder may be the user's, so a link that stands there is replaced, never followed.
  await files.rm(copy, { force: true });
  await using file = await files.open(copy, "wx", 0o600);
  await file.writeFile(content);
  await file.chown(uid, gid);
  return copy;
}
