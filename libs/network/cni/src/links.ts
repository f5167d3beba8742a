// The interfaces of the current network namespace.
import { networkReader } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";

/** Bytes that VXLAN over IPv4 adds to a packet. */
const vxlanOverheadBytes = 50;

export interface Link {
  readonly name: string;
  readonly mtu: number;
  /** Only an Ethernet interface has one. */
  readonly mac?: string | undefined;
  readonly addresses: readonly { readonly ip: string; readonly cidr: string; readonly metric?: number | undefined }[];
  /** Set up, with or without a carrier. */
  readonly isUp?: boolean | undefined;
  /** The bridge of which it is a port. */
  readonly master?: string | undefined;
  readonly group?: string | undefined;
}

/** Every interface with its addresses. */
export async function listLinks(): Promise<readonly Link[]> {
  return (await networkReader(systemPlatform).addresses()).map((link) => ({
    name: link.ifname,
    mtu: link.mtu,
    mac: link.link_type === "ether" ? link.address : undefined,
    addresses: (link.addr_info ?? []).map(({ local, prefixlen, metric }) => ({
      ip: local,
      cidr: `${local}/${prefixlen}`,
      metric,
    })),
    isUp: link.flags?.includes("UP"),
    master: link.master,
    group: link.group,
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
