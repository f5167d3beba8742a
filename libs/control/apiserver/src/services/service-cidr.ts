// The addresses of a Service CIDR, as numbers: which of them may be allocated, and which are preferred.
import { addressBits, parseIpRange, type IpFamily } from "@triarch/apimachinery";
import type { Rng } from "@triarch/base";

export interface ServiceCidr {
  readonly text: string;
  readonly family: IpFamily;
  /** The first and last allocatable address. The network address and IPv4's broadcast address are excluded. */
  readonly first: bigint;
  readonly last: bigint;
  /**
   * Addresses below this one are meant for static assignment, and are allocated last.
   * Kubernetes' rule: a sixteenth of the range, at least 16, at most 256.
   */
  readonly dynamicFirst: bigint;
}

/** The server's own ranges: the primary one, and with dual stack one of the other family. */
export type ServiceCidrs = readonly [ServiceCidr, ...ServiceCidr[]];

/** Random addresses are drawn from at most this many, which only an IPv6 range exceeds. */
const randomSpanMax = 2 ** 30;

/** @throws Error that says what is wrong */
export function parseServiceCidr(text: string): ServiceCidr {
  const range = parseIpRange(text);
  if (range === undefined || range.prefixLength < 8 || range.size < 4n) {
    throw new Error(
      `service CIDR "${text}": write an IPv4 network of /8 to /30, such as 10.96.0.0/16, or an IPv6 network`,
    );
  }
  const { family, size, prefixLength, first: network } = range;
  const [address = ""] = text.split("/");
  if (addressBits(address) !== network)
    throw new Error(`service CIDR "${text}": ${address} is not the start of a /${prefixLength} network`);
  const reserved = size > 32n ? BigInt(Math.min(Math.max(16, Number(size / 16n)), 256)) : 0n;
  const first = network + 1n;
  return { text, family, first, last: network + size - (family === "IPv4" ? 2n : 1n), dynamicFirst: first + reserved };
}

/** Parses `CIDR` or `CIDR,CIDR`. @throws Error that says what is wrong */
export function parseServiceCidrs(text: string): ServiceCidrs {
  const [primary = "", ...others] = text.split(",");
  const cidrs: ServiceCidrs = [parseServiceCidr(primary), ...others.map(parseServiceCidr)];
  if (new Set(cidrs.map(({ family }) => family)).size === cidrs.length) return cidrs;
  throw new Error(`service CIDR "${text}": write at most one network per IP family`);
}

/** Whether an address of the range's family may be allocated. */
export function contains(cidr: ServiceCidr, address: bigint): boolean {
  return address >= cidr.first && address <= cidr.last;
}

/** A random address of the dynamic part. */
export function randomAddress(cidr: ServiceCidr, rng: Rng): bigint {
  return cidr.dynamicFirst + BigInt(rng.int(Math.min(randomSpanMax, Number(cidr.last - cidr.dynamicFirst) + 1)));
}
