// IPv4 ranges as numbers: the addresses of a service CIDR, which of them may be given out, and in which order.
import { addressBits, formatIp, isIpv4 } from "@triarch/apimachinery";
import type { Rng } from "@triarch/base";

export interface ServiceCidr {
  readonly text: string;
  /** First and last address that a Service may have: network and broadcast address are left out. */
  readonly first: number;
  readonly last: number;
  /**
   * Addresses below this one are for people who choose their own; allocation takes them last.
   * Kubernetes' rule: a sixteenth of the range, at least 16, at most 256.
   */
  readonly dynamicFirst: number;
}

/** @throws Error saying what is wrong with the text */
export function parseServiceCidr(text: string): ServiceCidr {
  const match = /^(\d+\.\d+\.\d+\.\d+)\/(\d+)$/.exec(text);
  const address = match === null ? undefined : parseIpv4(match[1] as string);
  const bits = Number(match?.[2]);
  if (address === undefined || bits < 8 || bits > 30) {
    throw new Error(`service CIDR "${text}": write an IPv4 network of /8 to /30, such as 10.96.0.0/16`);
  }
  const size = 2 ** (32 - bits);
  if (address % size !== 0)
    throw new Error(`service CIDR "${text}": ${match?.[1]} is not the start of a /${bits} network`);
  const [first, last] = [address + 1, address + size - 2];
  const reserved = Math.min(Math.max(16, Math.floor(size / 16)), 256);
  return { text, first, last, dynamicFirst: size > 32 ? address + reserved + 1 : first };
}

export function contains(cidr: ServiceCidr, address: number): boolean {
  return address >= cidr.first && address <= cidr.last;
}

/** Network and broadcast address are in the network, though no Service may have them. */
export function isInNetwork(cidr: ServiceCidr, address: number): boolean {
  return address >= cidr.first - 1 && address <= cidr.last + 1;
}

/** A free-looking address: uniformly from the dynamic part. */
export function randomAddress(cidr: ServiceCidr, rng: Rng): number {
  return cidr.dynamicFirst + rng.int(cidr.last - cidr.dynamicFirst + 1);
}

export function parseIpv4(text: string): number | undefined {
  return isIpv4(text) ? Number(addressBits(text)) : undefined;
}

export function ipv4Text(address: number): string {
  return formatIp("IPv4", BigInt(address));
}
