import { isIP } from "node:net";

export const loopback = "127.0.0.1";
export const wildcard = "0.0.0.0";

export interface IpAddress {
  readonly host: string;
  readonly port: number;
}

export type SocketAddress = IpAddress | { readonly path: string };

/** There is no DNS. @returns undefined for any name but localhost */
export function resolveHost(host: string): string | undefined {
  if (host === "localhost") return loopback;
  if (host === "::") return wildcard;
  return isIP(host) === 0 ? undefined : host;
}

/** The fields by which Node's errors name an address. */
export function errorTarget(address: SocketAddress): { address: string; port?: number } {
  return "path" in address ? { address: address.path } : { address: address.host, port: address.port };
}
