import { existsSync } from "node:fs";
import { join } from "node:path";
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

/** The packages that workers with real containers need. */
export const workerPackages: readonly SystemPackage[] = [
  {
    name: "docker.io",
    purpose: "container engine",
    rpmName: "docker-ce",
    // docker.io only recommends them. Pulls need the certificates, and Debian 13 packages the client separately.
    companions: ["ca-certificates", "docker-cli"],
    present: () => hasCommand("dockerd"),
  },
  { name: "iproute2", purpose: "network namespaces", rpmName: "iproute", present: () => hasCommand("ip") },
  {
    name: "iptables",
    purpose: "Service addresses",
    rpmName: "iptables-nft",
    present: () => hasCommand("iptables-restore"),
  },
  { name: "conntrack", purpose: "stale UDP flows", rpmName: "conntrack-tools", present: () => hasCommand("conntrack") },
  {
    name: "containernetworking-plugins",
    purpose: "pod network",
    present: async () => existsSync(join(findCniPluginDir(), "bridge")),
  },
  {
    name: "busybox-static",
    purpose: "the local image",
    rpmName: "busybox",
    present: async () => (await findStaticBusybox()) !== undefined,
  },
];

/** The additional packages that the tests need. */
export const testPackages: readonly SystemPackage[] = [
  { name: "etcd-client", purpose: "etcdctl, unmodified", present: () => hasCommand("etcdctl") },
  { name: "containerd", purpose: "the CRI runtime", present: () => hasCommand("containerd") },
  { name: "docker-registry", purpose: "image pulls", present: () => hasCommand("docker-registry") },
  { name: "strace", purpose: "disk faults in drills", present: () => hasCommand("strace") },
  { name: "faketime", purpose: "wrong clocks in drills", present: () => hasCommand("faketime") },
  { name: "chromium", purpose: "the console and drill reports", present: () => hasCommand("chromium") },
  { name: "prometheus", purpose: "promtool", present: () => hasCommand("promtool") },
  { name: "nftables", purpose: "rules that iptables cannot print", present: () => hasCommand("nft") },
  {
    name: "mmdebstrap",
    purpose: "the lab's Debian roots",
    companions: ["debian-archive-keyring"],
    present: () => hasCommand("mmdebstrap"),
  },
  { name: "rsync", purpose: "the lab's disk images", present: () => hasCommand("rsync") },
  { name: "zsh", purpose: "shell completion", present: () => hasCommand("zsh") },
  { name: "fish", purpose: "shell completion", present: () => hasCommand("fish") },
  { name: "etcd-server", purpose: "a real etcd to compare with", present: () => hasCommand("etcd") },
];

export async function missingPackages(wanted: readonly SystemPackage[]): Promise<SystemPackage[]> {
  const present = await Promise.all(wanted.map((candidate) => candidate.present()));
  return wanted.filter((_, i) => present[i] !== true);
}

/** The command that an operator runs on this machine to install the packages. */
export async function installCommand(wanted: readonly SystemPackage[], isInstalled = hasCommand): Promise<string> {
  if ((await isInstalled("apt-get")) || !(await isInstalled("dnf")))
    return `apt-get install ${wanted.map(({ name }) => name).join(" ")}`;
  const command = `dnf install ${wanted.map(({ name, rpmName = name }) => rpmName).join(" ")}`;
  if (!wanted.some(({ name }) => name === "containernetworking-plugins")) return command;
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
      if ((await tryCommand("apt-cache", ["show", name])).stdout.includes(`Package: ${name}\n`)) names.push(name);
    }
    return runCommand("apt-get", ["install", "-y", "--no-install-recommends", ...names], { env, timeoutMs: 600_000 });
  };
  try {
    await install();
  } catch {
    // Old or missing package lists are the usual reason.
    await runCommand("apt-get", ["update"], { env, timeoutMs: 300_000 });
    await install();
  }
}
