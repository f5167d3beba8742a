// What this machine's kernel has: modules and addresses.
import { settingDefaults } from "@triarch/apimachinery";
import { isFree } from "@triarch/host-files";
import { hasCommand, tryCommand } from "@triarch/machine";
import { isCode } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

/** Images of RHEL 10 and its rebuilds omit this package. No dependency of ours could name the running kernel's. */
export function modulesRemedy(kernelRelease: string): string {
  const isRedHat = /\.(el|fc)\d/.test(kernelRelease);
  return isRedHat
    ? `dnf install kernel-modules-extra-${kernelRelease}`
    : `install the modules of kernel ${kernelRelease}`;
}

/** Built-in modules may have no entry in /sys/module, so the feature itself is tried, in a throwaway namespace. */
export async function hasModule(platform: Platform, name: string): Promise<boolean> {
  const sysctl = { br_netfilter: "bridge", nf_conntrack: "netfilter/nf_conntrack_max" }[name];
  if (
    platform.files.existsSync(`/sys/module/${name}`) ||
    (sysctl !== undefined && platform.files.existsSync(`/proc/sys/net/${sysctl}`))
  )
    return true;
  if (
    (await hasCommand("modprobe", { platform })) &&
    (await tryCommand("modprobe", [name], { platform })).exitCode === 0
  )
    return true;
  const link = [
    "ip",
    "link",
    "add",
    "probe",
    "type",
    name,
    ...(name === "vxlan" ? ["id", "1", "dstport", String(settingDefaults.vxlanPort)] : []),
  ];
  const trial = name === "xt_comment" ? ["iptables", "-w", "-A", "INPUT", "-m", "comment", "--comment", "probe"] : link;
  return sysctl === undefined && (await tryCommand("unshare", ["--net", ...trial], { platform })).exitCode === 0;
}

/** Whether a socket can be bound to the address. */
export function isOwnAddress(platform: Platform, address: string): Promise<boolean> {
  return isFree(0, { host: address, platform }).then(
    () => true,
    (error: unknown) => !isCode(error, "EADDRNOTAVAIL") && !isCode(error, "EAFNOSUPPORT"),
  );
}
