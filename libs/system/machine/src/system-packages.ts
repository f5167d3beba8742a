import { existsSync } from "node:fs";
import { join } from "node:path";
import { systemPlatform } from "@triarch/platform";
import { hasCommand, runCommand, tryCommand } from "./command.ts";
import { findCniPluginDir, findStaticBusybox } from "./system-files.ts";

/** A Debian package, and a test for the part of it that triarch needs, which may have been installed another way. */
export interface SystemPackage {
  readonly name: string;
  readonly purpose: string;
  /** The name in the Red Hat family, if it differs. */
  readonly rpmName?: string;
  /** Packages that are installed with this one if the distribution has them. */
  readonly companions?: readonly string[];
  present(): Promise<boolean>;
}

function isOnPath(name: string): Promise<boolean> {
  return hasCommand(name, { platform: systemPlatform });
}

/** BusyBox has programs of the same names, without the options that triarch uses. */
async function isGnuProgram(name: string): Promise<boolean> {
  if (!(await isOnPath(name))) return false;
  return (await tryCommand(name, ["--version"], { platform: systemPlatform })).stdout.includes("GNU");
}

/** The packages that workers with real containers need. */
export const workerPackages: readonly SystemPackage[] = [
  {
    name: "docker.io",
    purpose: "container engine",
    rpmName: "docker-ce",
    // docker.io only recommends them. Pulls need the certificates, and Debian 13 packages the client separately.
    companions: ["ca-certificates", "docker-cli"],
    present: () => isOnPath("dockerd"),
  },
  { name: "iproute2", purpose: "network namespaces", rpmName: "iproute", present: () => isOnPath("ip") },
  {
    name: "iptables",
    purpose: "Service addresses",
    rpmName: "iptables-nft",
    present: () => isOnPath("iptables-restore"),
  },
  { name: "conntrack", purpose: "stale UDP flows", rpmName: "conntrack-tools", present: () => isOnPath("conntrack") },
  {
    name: "containernetworking-plugins",
    purpose: "pod network",
    present: async () => existsSync(join(findCniPluginDir({ platform: systemPlatform }), "bridge")),
  },
  {
    name: "busybox-static",
    purpose: "the local image",
    rpmName: "busybox",
    present: async () => (await findStaticBusybox({ platform: systemPlatform })) !== undefined,
  },
];

/** The oldest release that reads and writes repositories of version 2. */
export const resticVersionMin = "0.14";

/** Nodes save and restore volumes with it, and servers create and prune the repositories. */
export const resticPackage: SystemPackage = {
  name: "restic",
  purpose: "volume backups",
  present: () => isOnPath("restic"),
};

/** What a node needs for the points, backups and restores of volumes. Its pods run without them. */
export const volumePackages: readonly SystemPackage[] = [
  resticPackage,
  { name: "xfsprogs", purpose: "the pool of volumes", present: () => isOnPath("mkfs.xfs") },
  { name: "bubblewrap", purpose: "confined work on volumes", present: () => isOnPath("bwrap") },
  { name: "rsync", purpose: "points of volumes", present: () => isOnPath("rsync") },
  { name: "tar", purpose: "restores of volumes", present: () => isGnuProgram("tar") },
  { name: "findutils", purpose: "points of volumes", present: () => isGnuProgram("find") },
  { name: "gzip", purpose: "points of volumes", present: () => isOnPath("gzip") },
  { name: "util-linux", purpose: "the pool of volumes", present: () => isOnPath("findmnt") },
  { name: "mount", purpose: "loop devices", rpmName: "util-linux", present: () => isOnPath("losetup") },
];

/** What `--pod-routing wireguard` needs beside the kernel's module. */
export const wireGuardPackage: SystemPackage = {
  name: "wireguard-tools",
  purpose: "the encrypted pod network",
  present: () => isOnPath("wg"),
};

/** The additional packages that the tests need. */
export const testPackages: readonly SystemPackage[] = [
  { name: "etcd-client", purpose: "etcdctl, unmodified", present: () => isOnPath("etcdctl") },
  { name: "containerd", purpose: "the CRI runtime", present: () => isOnPath("containerd") },
  { name: "docker-registry", purpose: "image pulls", present: () => isOnPath("docker-registry") },
  { name: "strace", purpose: "disk faults in drills", present: () => isOnPath("strace") },
  { name: "faketime", purpose: "wrong clocks in drills", present: () => isOnPath("faketime") },
  { name: "chromium", purpose: "the console and drill reports", present: () => isOnPath("chromium") },
  { name: "prometheus", purpose: "promtool", present: () => isOnPath("promtool") },
  { name: "nftables", purpose: "rules that iptables cannot print", present: () => isOnPath("nft") },
  {
    name: "mmdebstrap",
    purpose: "the lab's Debian roots",
    companions: ["debian-archive-keyring"],
    present: () => isOnPath("mmdebstrap"),
  },
  wireGuardPackage,
  { name: "wireguard-go", purpose: "WireGuard without the module", present: () => isOnPath("wireguard-go") },
  { name: "tcpdump", purpose: "captures between hosts", present: () => isOnPath("tcpdump") },
  { name: "attr", purpose: "extended attributes in volumes", present: () => isOnPath("setfattr") },
  { name: "age", purpose: "backups without triarch", present: () => isOnPath("age") },
  { name: "btrfs-progs", purpose: "volumes on btrfs", present: () => isOnPath("mkfs.btrfs") },
  { name: "bzip2", purpose: "image archives", present: () => isOnPath("bzip2") },
  { name: "lz4", purpose: "image archives", present: () => isOnPath("lz4") },
  { name: "xz-utils", purpose: "image archives", present: () => isOnPath("xz") },
  { name: "zsh", purpose: "shell completion", present: () => isOnPath("zsh") },
  { name: "fish", purpose: "shell completion", present: () => isOnPath("fish") },
  { name: "etcd-server", purpose: "a real etcd to compare with", present: () => isOnPath("etcd") },
];

export async function missingPackages(wanted: readonly SystemPackage[]): Promise<SystemPackage[]> {
  const present = await Promise.all(wanted.map((candidate) => candidate.present()));
  return wanted.filter((_, i) => present[i] !== true);
}

/** The command that an operator runs on this machine to install the packages. */
export async function installCommand(wanted: readonly SystemPackage[], isInstalled = isOnPath): Promise<string> {
  if ((await isInstalled("apt-get")) || !(await isInstalled("dnf")))
    return `apt-get install ${wanted.map(({ name }) => name).join(" ")}`;
  const command = `dnf install ${[...new Set(wanted.map(({ name, rpmName = name }) => rpmName))].join(" ")}`;
  if (!wanted.some(({ name }) => name === "containernetworking-plugins"))
    return wanted.some(({ name }) => name === "restic") ? `${command}  # restic is in EPEL` : command;
  return `${command}  # release 10 has no containernetworking-plugins: unpack a release of github.com/containernetworking/plugins into /opt/cni/bin`;
}

/**
 * Installs Debian packages without recommended ones. It needs root and apt.
 * @throws CommandError with apt's output
 */
export async function installPackages(wanted: readonly SystemPackage[]): Promise<void> {
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  const install = async (): Promise<string> => {
    const names = wanted.map(({ name }) => name);
    for (const name of wanted.flatMap(({ companions = [] }) => companions)) {
      if (
        (await tryCommand("apt-cache", ["show", name], { platform: systemPlatform })).stdout.includes(
          `Package: ${name}\n`,
        )
      )
        names.push(name);
    }
    return runCommand("apt-get", ["install", "-y", "--no-install-recommends", ...names], {
      env,
      timeoutMs: 600_000,
      platform: systemPlatform,
    });
  };
  try {
    await install();
  } catch {
    // Old or missing package lists are the usual reason.
    await runCommand("apt-get", ["update"], { env, timeoutMs: 300_000, platform: systemPlatform });
    await install();
  }
}
