// NFS shares, mounted by the machine's mount.nfs in `nfs/UID/NAME` of the data directory. Nothing there is ever removed
// recursively.
import { isIPv6 } from "node:net";
import { join } from "node:path";
import type { NFSVolumeSource } from "@triarch/apimachinery";
import { ignoreMissing, isFileName } from "@triarch/base";
import { hasCommand, isMountPoint, runCommand, unmountBelow } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../../containers/config-source.ts";
import { uidOf } from "../../model/pod-containers.ts";
import { fileSystemUsage } from "../disk-usage.ts";
import type { NodeDirectories } from "../node-directories.ts";
import { isBlock, isReadOnlyClaim, type VolumePlugin, type VolumeSpec } from "../volume-plugin.ts";

/** With these, mount.nfs would change another mount, or mount later, when the pod may be gone. */
const forbiddenOptions = ["bg", "bind", "move", "rbind", "remount"];

const mountPatienceMs = 60_000;

/** @param helper the program that mounts, with the arguments of mount.nfs */
export function nfsPlugin(platform: Platform, directories: NodeDirectories, helper = "mount.nfs"): VolumePlugin {
  return {
    name: "kubernetes.io/nfs",
    supports: (spec) => sourceOf(spec) !== undefined,
    async setUp(request) {
      const source = sourceOf(request) ?? { server: "", path: "" };
      const path = directories.nfs(uidOf(request.pod), request.volume.name);
      const readOnly = source.readOnly === true || isReadOnlyClaim(request);
      const args = [shareOf(source), path, "-o", optionsOf(request, readOnly).join(",")];
      if (!(await isMountPoint(path, { platform }))) {
        if (!(await hasCommand(helper, { platform }))) {
          throw new ConfigError(`${helper} is not installed on this node; install nfs-common (Debian) or nfs-utils`);
        }
        await platform.files.mkdir(path, { recursive: true });
        await request.isolate(path, (isolated) => runCommand(helper, args, { platform: isolated }), {
          patienceMs: mountPatienceMs,
        });
      }
      return { path, readOnly, remote: request.persistentVolume === undefined ? "tenant" : "administrator" };
    },
    async tearDown(podUid) {
      if (!isFileName(podUid)) return false;
      const folder = directories.nfs(podUid);
      const names = await platform.files.readdir(folder).catch(ignoreMissing);
      if (names === undefined) return false;
      await unmountBelow(folder, { platform });
      for (const name of names) await platform.files.rmdir(join(folder, name));
      await platform.files.rmdir(folder);
      return true;
    },
    measure: (_spec, { path }) => fileSystemUsage(platform, path),
  };
}

function sourceOf({ volume, persistentVolume }: VolumeSpec): NFSVolumeSource | undefined {
  return volume.nfs ?? persistentVolume?.spec?.nfs;
}

/** `SERVER:/PATH`, which cannot be read as an option. */
function shareOf({ server, path }: NFSVolumeSource): string {
  const address = server.replace(/^\[(.*)\]$/, "$1");
  if (!isIPv6(address) && !/^\w[\w.-]*$/.test(server)) {
    throw new ConfigError(`the NFS server ${JSON.stringify(server)} must be a host name or an IP address`);
  }
  if (!path.startsWith("/")) throw new ConfigError(`the NFS path ${JSON.stringify(path)} must be absolute`);
  return `${isIPv6(address) ? `[${address}]` : server}:${path}`;
}

function optionsOf(spec: VolumeSpec, readOnly: boolean): readonly string[] {
  if (isBlock(spec)) throw new ConfigError("an NFS volume cannot have volumeMode Block");
  // A tenant chooses the server of an inline volume, and so its files.
  const given = spec.persistentVolume === undefined ? ["nodev", "nosuid"] : spec.persistentVolume.spec?.mountOptions;
  const options = (given ?? []).flatMap((option) => option.split(","));
  const forbidden = options.find((option) => forbiddenOptions.includes(option.trim()));
  if (forbidden !== undefined) throw new ConfigError(`the mount option ${forbidden} is not allowed; remove it`);
  // The kubelet repeats a failed mount itself.
  return ["retry=0", ...options, ...(readOnly ? ["ro"] : [])];
}
