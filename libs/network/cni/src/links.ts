// The interfaces of the current network namespace.
import { runCommand } from "@triarch/machine/internal";
import { systemPlatform } from "@triarch/platform";

/** Bytes that VXLAN over IPv4 adds to a packet. */
const vxlanOverheadBytes = 50;

export interface Link {
  readonly name: string;
  readonly mtu: number;
  /** Only an Ethernet interface has one. */
  readonly mac?: string | undefined;
  readonly addresses: readonly { readonly ip: string; readonly cidr: string }[];
}

interface ReportedLink {
  readonly ifname: string;
  readonly mtu: number;
  readonly link_type?: string;
  readonly address?: string;
  readonly addr_info?: readonly { readonly local: string; readonly prefixlen: number }[];
}

/** Runs `ip -json ARGS` and returns its rows. */
export async function queryIp<Row>(...args: readonly string[]): Promise<readonly Row[]> {
  return JSON.parse((await runCommand("ip", ["-json", ...args], { platform: systemPlatform })).trim() || "[]") as Row[];
}

/** Every interface with its addresses. */
export async function listLinks(): Promise<readonly Link[]> {
  return (await queryIp<ReportedLink>("address", "show")).map((link) => ({
    name: link.ifname,
    mtu: link.mtu,
    mac: link.link_type === "ether" ? link.address : undefined,
    addresses: (link.addr_info ?? []).map(({ local, prefixlen }) => ({ ip: local, cidr: `${local}/${prefixlen}` })),
  }));
}

/** The interface that holds `ip`. */
export function linkWithAddress(links: readonly Link[], ip: string | undefined): Link | undefined {
  return links.find((link) => link.addresses.some((address) => address.ip === ip));
}

/** The MTU of pods. It always leaves room for VXLAN, because a node in another subnet may join after a pod starts. */
export function podMtu(uplink: Link | undefined): number {
  return (uplink === undefined || uplink.name === "lo" ? 1500 : uplink.mtu) - vxlanOverheadBytes;
}
