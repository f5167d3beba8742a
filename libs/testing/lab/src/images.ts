// What a machine has installed before its first boot. Each image is a cached root, derived from a simpler one.
import { readFileSync } from "node:fs";
import { debianRoot, derivedRoot } from "./debian-root.ts";
import { scriptFile } from "./scripts.ts";

export type Runtime = "docker" | "containerd";
export type Firewall = "none" | "ufw" | "firewalld";

export interface Software {
  /** Without one, the machine also lacks the packages that triarch depends on. */
  readonly runtime?: Runtime | undefined;
  /** It is enabled, with its distribution's default rules. */
  readonly firewall?: Firewall;
  /** Further Debian packages. */
  readonly packages?: readonly string[];
  /** Packages that `apt-get install` finds in the machine, with all that they recommend. */
  readonly mirrored?: readonly string[];
}

const basePackages = ["systemd", "systemd-sysv", "dbus", "mount", "iproute2", "procps", "curl", "sudo", "libfaketime"];
/** What the .deb depends on and recommends, apart from a runtime. */
export const hostPackages = [
  "ca-certificates",
  "libatomic1",
  "iptables",
  "conntrack",
  "containernetworking-plugins",
  "busybox-static",
  "kmod",
  "restic",
  "xfsprogs",
  "bubblewrap",
  "rsync",
];

const runtimeScripts: Readonly<Record<Runtime, string>> = {
  docker: install([...hostPackages, "docker.io", "docker-cli"]),
  containerd: `${install([...hostPackages, "containerd", "jq"])}\n${readFileSync(scriptFile("set-up-containerd"), "utf8")}`,
};
const firewallScripts = {
  ufw: `${install(["ufw"])}; sed -i s/^ENABLED=no/ENABLED=yes/ /etc/ufw/ufw.conf`,
  firewalld: install(["firewalld"]),
};

/** Builds it unless it is cached, which needs the outer machine's network. @returns its folder */
export async function imageWith({
  runtime,
  firewall = "none",
  packages = [],
  mirrored = [],
}: Software): Promise<string> {
  let image = await debianRoot({ suite: "forky", packages: basePackages });
  if (runtime !== undefined) image = await derivedRoot(image, runtimeScripts[runtime]);
  if (firewall !== "none") image = await derivedRoot(image, firewallScripts[firewall]);
  if (packages.length > 0) image = await derivedRoot(image, install(packages));
  if (mirrored.length > 0) image = await derivedRoot(image, mirror(mirrored));
  return image;
}

/** Each machine copies /var, so apt's lists do not stay there. */
function install(packages: readonly string[]): string {
  return `apt-get update; apt-get install -y --no-install-recommends ${packages.join(" ")}; apt-get distclean`;
}

/** A lab reaches no mirror, so the image gets one of its own. */
function mirror(packages: readonly string[]): string {
  return `apt-get update; apt-get install -y apt-utils
    mkdir -p /usr/share/mirror; cd /usr/share/mirror
    apt-get install -y --download-only --install-recommends -o Dir::Cache::archives="$PWD" ${packages.join(" ")}
    apt-ftparchive packages . > Packages; apt-get distclean
    echo "deb [trusted=yes] file:$PWD ./" > /etc/apt/sources.list`;
}
