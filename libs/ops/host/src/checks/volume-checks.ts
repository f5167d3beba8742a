// What a host needs to capture, save and restore volumes. All are warnings, because pods run without any of it.
import { hasWorker, managesNetwork, type HostOutline } from "@triarch/host-files";
import {
  hasCommand,
  installCommand,
  missingPackages,
  resticPackage,
  resticVersionMin,
  tryCommand,
  volumePackages,
  type SystemPackage,
} from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { advisory, check, type Check } from "./check.ts";

export interface VolumeSupport {
  readonly missing: readonly SystemPackage[];
  readonly installCommand: string;
  /** The output of `restic version`, if it is installed. */
  readonly resticVersion: string | undefined;
  /** Absent on a server that runs no pods. */
  readonly kernel: KernelSupport | undefined;
}

interface KernelSupport {
  readonly hasLoopDevices: boolean;
  readonly hasXfs: boolean;
  readonly hasXfsQuotas: boolean;
  readonly hasCgroupV2: boolean;
}

/** Changes nothing but may load kernel modules. */
export async function checkVolumeSupport(platform: Platform, host: HostOutline): Promise<readonly Check[]> {
  if (!managesNetwork(host) || platform.process.getuid?.() !== 0) return [];
  const missing = await missingPackages(hasWorker(host) ? volumePackages : [resticPackage]);
  const hasRestic = await hasCommand("restic", { platform });
  return volumeChecks({
    missing,
    installCommand: await installCommand(missing),
    resticVersion: hasRestic ? (await tryCommand("restic", ["version"], { platform })).stdout : undefined,
    kernel: hasWorker(host) ? await readKernelSupport(platform) : undefined,
  });
}

export function volumeChecks(support: VolumeSupport): readonly Check[] {
  const { missing, resticVersion, kernel } = support;
  const names = missing.map(({ name }) => name);
  const problem = `not installed: ${names.join(", ")}, so ${consequenceOf(names, kernel !== undefined)}`;
  return [
    check("volume programs", missing.length === 0, problem, support.installCommand),
    ...(resticVersion === undefined ? [] : [checkResticVersion(resticVersion)]),
    ...(kernel === undefined ? [] : checkKernel(kernel)),
  ].map(advisory);
}

function consequenceOf(names: readonly string[], isNode: boolean): string {
  if (!isNode) return "this server cannot create or prune the backups of volumes";
  if (names.every((name) => name === "restic"))
    return "volumes are neither saved to the backups nor restored from them";
  return "volumes may get no points, backups, restores or size limits";
}

function checkResticVersion(output: string): Check {
  const version = /^restic (\d+\.\d+\S*)/.exec(output)?.[1];
  return check(
    "restic",
    version !== undefined && version.localeCompare(resticVersionMin, "en", { numeric: true }) >= 0,
    `restic ${version ?? "does not print its version, or"} is older than ${resticVersionMin}, so volumes are neither saved nor restored`,
    "put a current release of github.com/restic/restic into /usr/local/bin",
  );
}

function checkKernel({ hasLoopDevices, hasXfs, hasXfsQuotas, hasCgroupV2 }: KernelSupport): readonly Check[] {
  const plain = "so new volumes are plain directories, without points or size limits";
  const quotas = check(
    "XFS quotas",
    hasXfsQuotas,
    "the kernel has no XFS quotas, so a volume can grow beyond its size",
    "boot a kernel with CONFIG_XFS_QUOTA, such as the distribution's",
  );
  return [
    check(
      "loop devices",
      hasLoopDevices,
      `there are no loop devices, ${plain}`,
      "run `modprobe loop`, or in a container, pass the loop devices in",
    ),
    check("XFS", hasXfs, `the kernel has no XFS, ${plain}`, "install the kernel's modules, and run `modprobe xfs`"),
    ...(hasXfs ? [quotas] : []),
    check(
      "cgroup v2",
      hasCgroupV2,
      "no cgroup v2 hierarchy is mounted, so pods cannot be paused, and a volume that is being written gets no point",
      "add systemd.unified_cgroup_hierarchy=1 to the kernel's command line, and reboot",
    ),
  ];
}

export async function readKernelSupport(platform: Platform): Promise<KernelSupport> {
  const { files } = platform;
  const hasFileSystem = async (list: string, pattern: RegExp): Promise<boolean> =>
    pattern.test(await files.readFile(list, "utf8").catch(() => ""));
  const withModule = async (name: string, isPresent: () => Promise<boolean>): Promise<boolean> => {
    if (await isPresent()) return true;
    if (await hasCommand("modprobe", { platform })) await tryCommand("modprobe", [name], { platform });
    return isPresent();
  };
  return {
    // A container may have been given devices without the one that makes more.
    hasLoopDevices: await withModule("loop", async () =>
      ["/dev/loop-control", "/dev/loop0"].some((path) => files.existsSync(path)),
    ),
    hasXfs: await withModule("xfs", () => hasFileSystem("/proc/filesystems", /\txfs$/m)),
    // The kernel registers this file only with CONFIG_XFS_QUOTA.
    hasXfsQuotas: files.existsSync("/proc/fs/xfs/xqm"),
    hasCgroupV2: await hasFileSystem("/proc/self/mounts", /^\S+ \S+ cgroup2 /m),
  };
}
