// The kernel settings that a node needs. Their original values are recorded as comments in an unreferenced chain, which
// lasts exactly as long as the settings do: across restarts of the process, but not of the host.
import { readFile, writeFile } from "node:fs/promises";
import { linkWithAddress, listLinks } from "@triarch/cni";
import type { IpFamily, Section } from "@triarch/iptables";
import { tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { familyOf } from "@triarch/packet-rules";
import type { Logger } from "@triarch/telemetry";
import type { ProxyFlags } from "./flags.ts";
import { sysctlChain, type Ownership } from "./ownership.ts";

/** Values by path under /proc/sys. */
export type Sysctls = ReadonlyMap<string, string>;

const routeLocalnet = "net/ipv4/conf/all/route_localnet";

/** The values recorded by an earlier process. */
export function recordedSysctls({ filterChains }: Ownership): Map<string, string> {
  const records = (filterChains.get(sysctlChain) ?? []).join("\n").matchAll(/"(net\/\S+)=(\d+)"/g);
  return new Map([...records].map(([, path = "", value = ""]) => [path, value]));
}

/** The settings to write, and the rules that record what they replace. The rules must be written first. */
export async function planSysctls(
  family: IpFamily,
  ownership: Ownership,
  flags: ProxyFlags,
  logger: Logger,
): Promise<{ wanted: Sysctls; record: Section }> {
  const original = recordedSysctls(ownership);
  const wanted = flags.host ? new Map(original) : await nodeSysctls(family, logger);
  const forwardsVirtualIp = flags.virtualIp !== undefined && familyOf(flags.virtualIp) === family;
  if (!flags.host || forwardsVirtualIp) await addForwarding(wanted, family, flags);
  for (const [path, value] of wanted) {
    const current = await read(path);
    if (current !== undefined && current !== value && !original.has(path)) original.set(path, current);
  }
  const rules = [...original].map(([path, value]) => `-A ${sysctlChain} -m comment --comment "${path}=${value}"`);
  return { wanted, record: { filter: { chains: [sysctlChain], rules } } };
}

/** Skips the settings of interfaces that no longer exist. @returns the paths that had another value */
export async function writeSysctls(sysctls: Sysctls): Promise<string[]> {
  const written: string[] = [];
  for (const [path, value] of sysctls) {
    if (((await read(path)) ?? value) === value) continue;
    await writeFile(`/proc/sys/${path}`, value);
    written.push(path);
  }
  return written;
}

async function nodeSysctls(family: IpFamily, logger: Logger): Promise<Map<string, string>> {
  const bridged = `net/bridge/bridge-nf-call-${family === "IPv4" ? "iptables" : "ip6tables"}`;
  if ((await read(bridged)) === undefined) await tryCommand("modprobe", ["br_netfilter"], { platform: systemPlatform });
  if ((await read(bridged)) === undefined) {
    logger.error(
      {},
      "br_netfilter is not loaded, so Services and NetworkPolicy do not work between pods of this node: run `modprobe br_netfilter`",
    );
  }
  // A half-closed connection would lose its NAT entry after the kernel's default of 60 s.
  const wanted = new Map([
    [bridged, "1"],
    ["net/netfilter/nf_conntrack_tcp_timeout_close_wait", "3600"],
  ]);
  // route_localnet enables node ports on 127.0.0.1. The KUBE-FIREWALL chain keeps other hosts out.
  return family === "IPv4" ? wanted.set(routeLocalnet, "1") : wanted;
}

async function addForwarding(wanted: Map<string, string>, family: IpFamily, flags: ProxyFlags): Promise<void> {
  if (family === "IPv4") return void wanted.set("net/ipv4/ip_forward", "1");
  // With forwarding on, accept_ra=1 ignores router advertisements, and the host would lose its default route.
  const uplink = linkWithAddress(await listLinks(), flags.nodeIp[0]);
  const acceptRa = `net/ipv6/conf/${uplink?.name ?? "default"}/accept_ra`;
  if ((await read(acceptRa)) === "1" || wanted.has(acceptRa)) wanted.set(acceptRa, "2");
  wanted.set("net/ipv6/conf/all/forwarding", "1");
}

async function read(path: string): Promise<string | undefined> {
  return (await readFile(`/proc/sys/${path}`, "utf8").catch(() => undefined))?.trim();
}
