// IP arithmetic for both families, on ipaddr.js. Addresses are strings at the boundary and bigints in calculations.
import ipaddr from "ipaddr.js";

export type IpFamily = "IPv4" | "IPv6";

/** The addresses of a CIDR. */
export interface IpRange {
  readonly family: IpFamily;
  readonly prefixLength: number;
  /** The network address. */
  readonly first: bigint;
  readonly size: bigint;
}

const widths = { IPv4: 32, IPv6: 128 } as const;

/** Four decimal octets without leading zeros. */
export function isIpv4(address: string): boolean {
  return /^[\d.]{7,15}$/.test(address) && ipaddr.IPv4.isValidFourPartDecimal(address);
}

export function isIpv6(address: string): boolean {
  return ipv6Groups(address) !== undefined;
}

/** `mapped` is an IPv4 address in IPv6's form, such as `::ffff:10.0.0.1`. @returns undefined for any other string */
export function addressForm(address: string): IpFamily | "mapped" | undefined {
  if (isIpv4(address)) return "IPv4";
  const groups = ipv6Groups(address);
  if (groups === undefined) return undefined;
  return groups.findIndex((group) => group !== 0) === 5 && groups[5] === 0xffff ? "mapped" : "IPv6";
}

/** Stricter than the library, as Go is: no zone, no group over four digits, and `::` stands for at least one group. */
function ipv6Groups(address: string): readonly number[] | undefined {
  if (address.length > 45 || !address.includes(":")) return undefined;
  const hex = withHexTail(address);
  if (!/^[\da-f:]+$/i.test(hex) || /[^:]{5}/.test(hex)) return undefined;
  if (hex.includes("::") && hex.split(":").filter(Boolean).length >= 8) return undefined;
  try {
    return ipaddr.IPv6.parse(hex).parts;
  } catch {
    return undefined;
  }
}

/** A valid address as a number of 32 or 128 bits. */
export function addressBits(address: string): bigint {
  const parsed = address.includes(":") ? ipaddr.IPv6.parse(withHexTail(address)) : ipaddr.IPv4.parse(address);
  return parsed.toByteArray().reduce((bits, byte) => (bits << 8n) | BigInt(byte), 0n);
}

/** The canonical spelling of an address (RFC 5952 for IPv6). */
export function formatIp(family: IpFamily, bits: bigint): string {
  const length = widths[family] / 8;
  const address = ipaddr.fromByteArray(
    Array.from({ length }, (_, i) => Number((bits >> BigInt(8 * (length - 1 - i))) & 255n)),
  );
  return address instanceof ipaddr.IPv6 ? address.toRFC5952String() : address.toString();
}

/** Parses a CIDR, ignoring host bits. A bare address is a range of one. @returns undefined if it is malformed */
export function parseIpRange(cidr: string): IpRange | undefined {
  const [, address = "", length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(cidr) ?? [];
  const family = isIpv4(address) ? "IPv4" : isIpv6(address) ? "IPv6" : undefined;
  if (family === undefined) return undefined;
  const prefixLength = Number(length ?? widths[family]);
  if (prefixLength > widths[family]) return undefined;
  const size = 1n << BigInt(widths[family] - prefixLength);
  return { family, prefixLength, size, first: (addressBits(address) / size) * size };
}

/** False also for another family or malformed input. */
export function containsAddress(cidr: string, address: string): boolean {
  const [range, single] = [parseIpRange(cidr), parseIpRange(address)];
  if (range === undefined || single?.family !== range.family) return false;
  return single.first >= range.first && single.first < range.first + range.size;
}

/** The subnets of `range` with the given prefix length, in order. None if the range is smaller than one of them. */
export function* subnetsOf({ family, first, size }: IpRange, prefixLength: number): Generator<string, void> {
  const step = 1n << BigInt(widths[family] - prefixLength);
  for (let start = first; start + step <= first + size; start += step)
    yield `${formatIp(family, start)}/${prefixLength}`;
}

/** `::1.2.3.4` becomes `::102:304`. The library would read it as IPv4-mapped, which Go does not. */
function withHexTail(address: string): string {
  const start = address.lastIndexOf(":") + 1;
  if (start === 0 || !isIpv4(address.slice(start))) return address;
  const bits = addressBits(address.slice(start));
  return `${address.slice(0, start)}${(bits >> 16n).toString(16)}:${(bits & 0xffffn).toString(16)}`;
}

/** The one spelling of an address. An IPv4-mapped one is IPv4, as it is to Go. @returns undefined for any other string */
export function canonicalAddress(address: string): string | undefined {
  const form = addressForm(address);
  if (form === undefined) return undefined;
  return form === "IPv4" ? address : formatIp(form === "mapped" ? "IPv4" : "IPv6", addressBits(address));
}
