// Validates IP addresses and CIDRs. Forms that programs interpret differently are rejected: leading zeros (octal to
// some), IPv4-mapped IPv6 addresses, and CIDRs with bits set beyond the prefix.
import { addressBits, addressForm, canonicalAddress, formatIp, type IpFamily, isIpv4, isIpv6 } from "./ip.ts";

const ipText = "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)";
const cidrText = "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)";

/** Returns the family of an address, or `undefined` if `validIp` rejects it. */
export function ipFamily(text: string): IpFamily | undefined {
  const form = addressForm(text);
  return form === "mapped" ? undefined : form;
}

/** Accepts any unambiguous form of an address. */
export function validIp(text: string): readonly string[] {
  if (ipFamily(text) !== undefined) return [];
  if (isIpv6(text)) return ["must not be an IPv4-mapped IPv6 address"];
  const plain = withoutLeadingZeros(text);
  return isIpv4(plain) || isIpv6(plain) ? ["must not have leading 0s"] : [ipText];
}

/** Accepts only the canonical form, as newer API fields require. */
export function canonicalIp(text: string): readonly string[] {
  const wrong = validIp(text);
  if (wrong.length > 0) return wrong;
  const canonical = addressText(text);
  return canonical === text ? [] : [`must be in canonical form (${JSON.stringify(canonical)})`];
}

/** Returns the family of a CIDR, or `undefined` if it is malformed. */
export function cidrFamily(text: string): IpFamily | undefined {
  const [address = "", bits = "", ...rest] = text.split("/");
  const family = ipFamily(address);
  if (family === undefined || rest.length > 0 || !/^(?:0|[1-9]\d{0,2})$/.test(bits)) return undefined;
  return Number(bits) <= (family === "IPv4" ? 32 : 128) ? family : undefined;
}

/** Validates a network CIDR, which has no host bits set. */
export function validCidr(text: string): readonly string[] {
  const [address = "", bits = "", ...rest] = text.split("/");
  if (cidrFamily(text) === undefined) {
    if (addressForm(address) === "mapped" && /^(?:0|[1-9]\d{0,2})$/.test(bits) && Number(bits) <= 128) {
      return ["must not have an IPv4-mapped IPv6 address"];
    }
    const plain = [withoutLeadingZeros(address), bits.replace(/^0+(?=\d)/, ""), ...rest].join("/");
    return cidrFamily(plain) === undefined ? [cidrText] : ["must not have leading 0s in IP or prefix length"];
  }
  const { family, address: value, length } = cidrBits(text);
  const free = BigInt((family === "IPv4" ? 32 : 128) - length);
  return (value >> free) << free === value ? [] : ["must not have bits set beyond the prefix length"];
}

/** Accepts only the canonical form of a CIDR. */
export function canonicalCidr(text: string): readonly string[] {
  const wrong = validCidr(text);
  if (wrong.length > 0) return wrong;
  const slash = text.indexOf("/");
  const canonical = `${addressText(text.slice(0, slash))}${text.slice(slash)}`;
  return canonical === text ? [] : [`must be in canonical form (${JSON.stringify(canonical)})`];
}

/** Validates an address with its network's prefix length, such as `10.0.0.1/24`. */
export function interfaceAddress(text: string): readonly string[] {
  const [address = "", bits = "", ...rest] = text.split("/");
  if (cidrFamily(text) === undefined || rest.length > 0) {
    return ["must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)"];
  }
  const canonical = `${addressText(address)}/${bits}`;
  return canonical === text ? [] : [`must be in canonical form (${JSON.stringify(canonical)})`];
}

/** `010.0.0.1` -> `10.0.0.1`; groups of IPv6 may begin with zeros. */
function withoutLeadingZeros(text: string): string {
  const colon = text.lastIndexOf(":") + 1;
  return text.slice(0, colon) + text.slice(colon).replace(/(^|\.)0+(?=\d)/g, text.includes(".") ? "$1" : "$&");
}

/**
 * Returns the canonical form of a valid address: lower case, with the longest run of zero groups as `::` (RFC 5952).
 */
function addressText(text: string): string {
  return text.includes(":") ? ipv6Text(addressBits(text)) : text;
}

export function ipv6Text(bits: bigint): string {
  return formatIp("IPv6", bits);
}

/**
 * Canonicalizes an address in any form that Kubernetes has ever accepted: `010.1.2.3` and `::ffff:10.1.2.3` become
 * 10.1.2.3. Returns `undefined` if it is malformed.
 */
export function looseIp(text: string): string | undefined {
  return isIpv4(text) ? text : canonicalAddress(withoutLeadingZeros(text));
}

export function looseIpFamily(text: string): IpFamily | undefined {
  const form = addressForm(withoutLeadingZeros(text));
  return form === "mapped" ? "IPv4" : form;
}

/** Like `looseIp`, for a CIDR. Bits beyond the prefix are kept. */
export function looseCidr(text: string): string | undefined {
  const [address = "", bits = "", ...rest] = text.split("/");
  const plain = looseIp(address);
  if (plain === undefined || rest.length > 0 || !/^\d{1,3}$/.test(bits)) return undefined;
  const length = Number(bits) - (address.includes(":") && !plain.includes(":") ? 96 : 0);
  return length >= 0 && length <= (plain.includes(":") ? 128 : 32) ? `${plain}/${length}` : undefined;
}

/** Loopback, link-local, multicast and unspecified addresses can't be endpoints. */
export function nonSpecialIp(text: string): readonly string[] {
  const address = looseIp(text);
  if (address === undefined) return ["must be a valid IP address"];
  const found: string[] = [];
  if (address === "0.0.0.0" || address === "::") found.push(`may not be unspecified (${text})`);
  if (address.startsWith("127.") || address === "::1") {
    found.push("may not be in the loopback range (127.0.0.0/8, ::1/128)");
  }
  if (address.startsWith("169.254.") || /^fe[89ab][0-9a-f]:/.test(address)) {
    found.push("may not be in the link-local range (169.254.0.0/16, fe80::/10)");
  }
  if (address.startsWith("224.0.0.") || /^ff[0-9a-f]2:/.test(address)) {
    found.push("may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)");
  }
  return found;
}

/** Reports whether `inner` is a strict subset of `outer`. Both must be valid CIDRs. */
export function cidrContains(outer: string, inner: string): boolean {
  const [whole, part] = [cidrBits(outer), cidrBits(inner)];
  if (whole.family !== part.family || part.length <= whole.length) return false;
  const shift = BigInt((whole.family === "IPv4" ? 32 : 128) - whole.length);
  return whole.address >> shift === part.address >> shift;
}

function cidrBits(cidr: string): {
  readonly family: IpFamily | undefined;
  readonly address: bigint;
  readonly length: number;
} {
  const [address = "", length = ""] = cidr.split("/");
  return { family: ipFamily(address), address: addressBits(address), length: Number(length) };
}
