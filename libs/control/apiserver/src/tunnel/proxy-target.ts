// Parses a proxy target (`NAME`, `NAME:PORT` or `SCHEME:NAME:PORT`), and checks whether an address may be proxied to.
import { containsAddress, isIpv4, isIpv6, isPort, looseIp } from "@triarch/apimachinery";

export interface NamedTarget {
  /** Empty means http. */
  readonly scheme: "" | "http" | "https";
  readonly name: string;
  /** A port number or name; empty if not specified. */
  readonly port: string;
}

const namePattern = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const portNamePattern = /^(?=[a-z0-9-]{1,15}$)(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*$/;

/** @returns undefined if the target is malformed */
export function parseTarget(text: string): NamedTarget | undefined {
  const parts = text.split(":");
  const [scheme, name, port] =
    parts.length === 3 ? parts : parts.length === 2 ? ["", ...parts] : parts.length === 1 ? ["", text, ""] : [];
  if (scheme === undefined || name === undefined || port === undefined) return undefined;
  if (scheme !== "" && scheme !== "http" && scheme !== "https") return undefined;
  if (!namePattern.test(name) || (port !== "" && !isPortText(port) && !portNamePattern.test(port))) return undefined;
  return { scheme, name, port };
}

export function isPortText(text: string): boolean {
  return /^\d{1,5}$/.test(text) && isPort(Number(text));
}

/** Unspecified, loopback, link-local and multicast. */
const specialRanges = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/127", "fe80::/10", "ff00::/8"];

/**
 * False for addresses that are not global unicast. Otherwise a pod could report a loopback address as its IP, and its
 * creator could reach the server's local ports.
 */
export function isProxyableAddress(address: string): boolean {
  const canonical = isIpv4(address) || isIpv6(address) ? looseIp(address) : undefined;
  return canonical !== undefined && !specialRanges.some((range) => containsAddress(range, canonical));
}

export function hostOf(address: string, port: string | number): string {
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}
