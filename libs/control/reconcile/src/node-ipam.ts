// Pod ranges for nodes: the first free subnet of the cluster's range in each IP family.
import { formatIp, parseIpRange, type IpRange, type Node, type Pod } from "@triarch/apimachinery";

/** The ranges that are assigned to a node. */
export function podRangesOf({ spec }: Node): IpRange[] {
  return (spec?.podCIDRs ?? [spec?.podCIDR ?? ""]).flatMap((cidr) => parseIpRange(cidr) ?? []);
}

/**
 * The addresses that the API still shows for pods of a Node that has been deleted or replaced. Services send requests
 * there, so their range goes to no other node. A node of the same name withholds them itself.
 */
export function strandedAddresses(
  pods: readonly Pod[],
  nodes: Pick<ReadonlyMap<string, Node>, "get">,
  forNode: string,
): IpRange[] {
  return pods.flatMap(({ spec, status = {} }) => {
    const { nodeName = forNode, hostNetwork = false } = spec ?? {};
    if (nodeName === forNode || hostNetwork || status.phase === "Succeeded" || status.phase === "Failed") return [];
    const createdAt = nodes.get(nodeName)?.metadata?.creationTimestamp;
    if (createdAt !== undefined && createdAt <= (status.startTime ?? createdAt)) return [];
    const addresses = status.podIPs?.map(({ ip }) => ip) ?? [status.podIP ?? ""];
    return addresses.flatMap((ip) => parseIpRange(`${ip}/${ip.includes(":") ? 128 : 32}`) ?? []);
  });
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
