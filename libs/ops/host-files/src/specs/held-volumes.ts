// The local-path volumes that the deletion of a data directory would destroy. It reads only the disk: a host that was
// removed cannot reach the API, and a volume that the API does not know may be newer than a restore.
import { basename, join } from "node:path";
import { claimNamesFile, homeNameOfLink, parseClaimNames, volumeFolder } from "@triarch/apimachinery";
import { ignoreMissing } from "@triarch/base";
import type { WithPlatform } from "@triarch/platform";
import { isCode } from "@triarch/reporting";

export interface HeldVolume {
  readonly path: string;
  /** `namespace/name`. Undefined if no kubelet has recorded it. */
  readonly claim: string | undefined;
}

/** The backups' folder may be a share that hangs, and has no volumes. @throws if a folder cannot be read */
export async function heldVolumes(root: string, { platform }: WithPlatform<"files">): Promise<readonly HeldVolume[]> {
  const { files } = platform;
  const held: HeldVolume[] = [];
  for (const kubeletDir of await foldersIn(root, { platform })) {
    if (basename(kubeletDir) === "snapshots") continue;
    const claims = parseClaimNames(await files.readFile(join(kubeletDir, claimNamesFile), "utf8").catch(() => ""));
    for (const volumeRoot of await volumeRootsOf(root, kubeletDir, { platform })) {
      // A standby is the only copy if its holder is lost, and no other copy has the files that were set aside.
      for (const folder of [volumeRoot, join(volumeRoot, ".standby"), join(volumeRoot, ".aside")]) {
        const paths = [...(await foldersIn(folder, { platform })), ...(await pooledIn(folder, { platform }))].sort();
        // The others are the kubelet's and the file system's own, and the directories of deleted claims.
        const volumes = paths.filter((path) => !/^(\.|lost\+found$)/.test(basename(path)));
        held.push(...volumes.map((path) => ({ path, claim: claims.get(basename(path).replace(/^\d+_/, "")) })));
      }
    }
  }
  return held;
}

/** A node's or a class's folder for volumes may itself be in the data directory. */
async function volumeRootsOf(root: string, kubeletDir: string, { platform }: WithPlatform<"files">): Promise<string[]> {
  const own = (await foldersIn(kubeletDir, { platform })).filter((path) => basename(path) === "local-path");
  const prefixes = [root, await platform.files.realpath(root)].map((path) => `${path}/`);
  const linked = await linkedVolumeRoots(kubeletDir, { platform });
  return [...own, ...linked.filter((path) => prefixes.some((prefix) => path.startsWith(prefix)))];
}

/** The folders besides `local-path/` in which a kubelet has kept volumes. Their disks are not touched. */
export async function linkedVolumeRoots(
  kubeletDir: string,
  { platform }: WithPlatform<"files">,
): Promise<readonly string[]> {
  const { files } = platform;
  const folder = join(kubeletDir, volumeFolder.links);
  const links = await files.readdir(folder).catch(() => []);
  return (await Promise.all(links.map((link) => files.readlink(join(folder, link)).catch(() => [])))).flat();
}

/** The links into the root's pool. Its image is in the root, so a deletion takes their files. */
async function pooledIn(root: string, { platform: { files } }: WithPlatform<"files">): Promise<readonly string[]> {
  const entries = (await files.readdir(root, { withFileTypes: true }).catch(ignoreMissing)) ?? [];
  const links = entries.flatMap((entry) => (entry.isSymbolicLink() ? [join(root, entry.name)] : []));
  const targets = await Promise.all(links.map((link) => files.readlink(link)));
  return links.filter((_link, index) => homeNameOfLink(targets[index] ?? "") !== undefined);
}

/** Without links, whose targets a deletion leaves alone. */
async function foldersIn(folder: string, { platform }: WithPlatform<"files">): Promise<readonly string[]> {
  try {
    const entries = await platform.files.readdir(folder, { withFileTypes: true });
    return entries.flatMap((entry) => (entry.isDirectory() ? [join(folder, entry.name)] : [])).sort();
  } catch (error) {
    if (isCode(error, "ENOENT") || (isCode(error, "EACCES") && basename(folder) === "lost+found")) return [];
    throw error;
  }
}
