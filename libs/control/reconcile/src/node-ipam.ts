// Pod ranges for nodes: the first free subnet of the cluster's range in each IP family.
import { formatIp, parseIpRange, type IpFamily, type IpRange, type Node } from "@triarch/apimachinery";

/** Prefix lengths of a node's pod ranges. */
export type NodeMaskSizes = Readonly<Record<IpFamily, number>>;

export const defaultNodeMaskSizes: NodeMaskSizes = { IPv4: 24, IPv6: 64 };

/** The ranges that are assigned to a node. */
export function podRangesOf({ spec }: Node): IpRange[] {
  return (spec?.podCIDRs ?? [spec?.podCIDR ?? ""]).flatMap((cidr) => parseIpRange(cidr) ?? []);
}

/** The first subnet that overlaps none of `taken`, whose sizes may differ after a change of the mask size. */
export function freeSubnet(range: IpRange, maskSize: number, taken: readonly IpRange[]): string | undefined {
  const size = range.size >> BigInt(maskSize - range.prefixLength);
  const sorted = taken
    .filter(({ family }) => family === range.family)
    .sort((left, right) => (left.first < right.first ? -1 : 1));
  let first = range.first;
  for (const used of sorted) {
    if (used.first >= first + size) break;
    const end = used.first + used.size;
    if (end > first) first = ((end + size - 1n) / size) * size;
  }
  return first + size > range.first + range.size ? undefined : `${formatIp(range.family, first)}/${maskSize}`;
}
