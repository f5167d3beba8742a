// Chooses the address that a standalone server publishes in the `kubernetes` service. Endpoints must not be loopback
// addresses, so a server on a loopback or wildcard address publishes an address of its machine, as Kubernetes does.
import type { Platform } from "@triarch/platform";

export interface InterfaceAddress {
  readonly family: string;
  readonly address: string;
  /** Loopback. */
  readonly internal: boolean;
}

/** Returns undefined if the machine has only loopback addresses. IPv4 only, like the service network. */
export function publishedAddress(
  platform: Platform,
  listenHost: string,
  addresses: readonly InterfaceAddress[] = machineAddresses(platform),
): string | undefined {
  const isOwn = /^\d+\.\d+\.\d+\.\d+$/.test(listenHost) && listenHost !== "0.0.0.0" && !listenHost.startsWith("127.");
  if (isOwn) return listenHost;
  return addresses.find(({ family, internal, address }) => family === "IPv4" && !internal && !isLinkLocal(address))
    ?.address;
}

function isLinkLocal(address: string): boolean {
  return address.startsWith("169.254.");
}

function machineAddresses(platform: Platform): readonly InterfaceAddress[] {
  return Object.values(platform.os.networkInterfaces()).flatMap((found) => found ?? []);
}
