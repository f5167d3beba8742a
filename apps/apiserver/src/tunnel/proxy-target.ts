// What a proxy path names: `NAME`, `NAME:PORT` or `SCHEME:NAME:PORT`, and whether an address may be reached at all.
import { containsAddress, isIpv4, isIpv6, looseIp } from "@triarch/apimachinery";

export interface NamedTarget {
  /** Empty: http. */
  readonly scheme: "" | "http" | "https";
  readonly name: string;
  /** A number or a port's name; empty: not said. */
  readonly port: string;
}

const namePattern = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const portNamePattern = /^(?=[a-z0-9-]{1,15}$)(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*$/;

/** @returns undefined for what names nothing */
export function parseTarget(text: string): NamedTarget | undefined {
  const parts = text.split(":");
  const [scheme, name, port] =
    parts.length === 3 ? parts : parts.length === 2 ? ["", ...parts] : parts.length === 1 ? ["", text, ""] : [];
  if (scheme === undefined || name === undefined || port === undefined) return undefined;
  if (scheme !== "" && scheme !== "http" && scheme !== "https") return undefined;
  if (!namePattern.test(name) || (port !== "" && !isPort(port) && !portNamePattern.test(port))) return undefined;
  return { scheme, name, port };
}

export function isPort(text: string): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= 65_535;
}

/** Unspecified, loopback, link-local and multicast. */
const specialRanges = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/127", "fe80::/10", "ff00::/8"];

/**
 * False for addresses that are not one machine's in the network: a pod could otherwise say that it is the master's own
 * loopback, and let its creator reach what listens there.
 */
export function isProxyableAddress(address: string): boolean {
  const canonical = isIpv4(address) || isIpv6(address) ? looseIp(address) : undefined;
  return canonical !== undefined && !specialRanges.some((range) => containsAddress(range, canonical));
}

export function hostOf(address: string, port: string | number): string {
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}
