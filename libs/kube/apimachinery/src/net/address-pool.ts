import { parseIpRange, type IpFamily } from "./ip.ts";

/** Consecutive addresses, with both ends included. */
export interface AddressSpan {
  readonly family: IpFamily;
  readonly first: bigint;
  readonly last: bigint;
}

/** Parses addresses, CIDRs and `FIRST-LAST` ranges, separated by commas. @returns undefined if any is malformed */
export function parseAddressPool(text: string): AddressSpan[] | undefined {
  const spans = text.split(",").map(parseSpan);
  return spans.every((span) => span !== undefined) ? spans : undefined;
}

function parseSpan(text: string): AddressSpan | undefined {
  const ends = text.split("-").map((end) => parseIpRange(end.trim()));
  const [from, to] = [ends[0], ends.at(-1)];
  if (from === undefined || to?.family !== from.family || to.first < from.first) return undefined;
  if (ends.length > 2 || (ends.length === 2 && text.includes("/"))) return undefined;
  // The ends of a CIDR may be the network and broadcast addresses of the nodes' subnet.
  const margin = from.size > 2n ? 1n : 0n;
  return { family: from.family, first: from.first + margin, last: to.first + to.size - 1n - margin };
}
