// Where a host is in a cluster that spans sites, and what it publishes for the WireGuard mesh.
import { canonicalAddress, containsAddress } from "./ip.ts";
import { isPort } from "./ports.ts";

/**
 * An agent behind a router takes its address from this reserved range. The address of its interface would not do: it
 * changes with DHCP, and two homes, or a home and a provider, often use the same one.
 */
export const routerAgentRange = "241.0.0.0/8";

export interface HostPlace {
  /** The advertised address. */
  readonly address: string;
  /** Both or neither are present. */
  readonly site?: string | undefined;
  readonly privateAddress?: string | undefined;
  /** Only a server has them: its TCP ports that have TLS of their own, and work without the tunnel. */
  readonly directPorts?: readonly number[] | undefined;
}

/** What a host's kube-proxy decides. The rest of its record comes from its supervisor and from a server. */
export interface WireGuardKey {
  readonly publicKey: string;
  readonly port: number;
  /** Its setting is no longer `wireguard`. It keeps the tunnel for the hosts whose setting still is. */
  readonly isLeaving: boolean;
}

/** The field `status.wireguard` of a Host. */
export interface WireGuardRecord extends HostPlace, WireGuardKey {}

const directPortsMax = 8;

export function isBehindRouter({ address }: Pick<HostPlace, "address">): boolean {
  return containsAddress(routerAgentRange, address);
}

/** @returns undefined unless the two are in one site */
export function privateAddressBetween(own: HostPlace, other: HostPlace): string | undefined {
  return own.site !== undefined && own.site === other.site ? other.privateAddress : undefined;
}

/** Every value of the result is safe in a command. @returns undefined if a field is malformed */
export function parseHostPlace(value: unknown): HostPlace | undefined {
  const { address, site, privateAddress, directPorts } = Object(value) as Readonly<Record<string, unknown>>;
  if (!isAddress(address)) return undefined;
  if (directPorts !== undefined && !isPortList(directPorts)) return undefined;
  const place = directPorts === undefined ? { address } : { address, directPorts };
  if (site === undefined && privateAddress === undefined) return place;
  const isSite = typeof site === "string" && /^[\w.-]{1,253}$/.test(site);
  return isSite && isAddress(privateAddress) ? { ...place, site, privateAddress } : undefined;
}

/** @returns undefined if a field is malformed */
export function parseWireGuardKey(value: unknown): WireGuardKey | undefined {
  const { publicKey, port, isLeaving } = Object(value) as Readonly<Record<string, unknown>>;
  // 32 bytes in canonical base64, so that one key has one spelling.
  const isKey = typeof publicKey === "string" && /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(publicKey);
  return isKey && isPort(port) ? { publicKey, port, isLeaving: isLeaving === true } : undefined;
}

export function parseWireGuardRecord(value: unknown): WireGuardRecord | undefined {
  const [place, key] = [parseHostPlace(value), parseWireGuardKey(value)];
  return place && key && { ...place, ...key };
}

function isAddress(value: unknown): value is string {
  return typeof value === "string" && canonicalAddress(value) === value;
}

function isPortList(value: unknown): value is readonly number[] {
  return Array.isArray(value) && value.length >= 1 && value.length <= directPortsMax && value.every(isPort);
}
