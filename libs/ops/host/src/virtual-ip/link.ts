// Whether, and on which interface, a server can hold a virtual IP.
import { isIPv6 } from "node:net";
import type { NetworkInterfaceInfo } from "node:os";
import { addressBits, canonicalAddress, containsAddress, parseIpRange } from "@triarch/apimachinery";
import { bindAddress, isLoopback, type HostOutline } from "@triarch/host-files";
import { typedSettings } from "@triarch/plans";
import { usageError } from "@triarch/reporting";

export interface Link {
  readonly device: string;
  readonly mac: string;
}

export type Interfaces = NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, "address" | "cidr" | "mac">[]>;

const unusedRemedy = "choose an unused address in the servers' subnet";
const proxyRemedy = "omit --virtual-ip and run `triarch proxy` on the clients' machines";

/** @throws OperationError "usage" with the remedy */
export function findLink(address: string, host: HostOutline, interfaces: Interfaces): Link {
  const reject = (cause: string, remedy: string) => usageError(`--virtual-ip ${address} ${cause}`, remedy);
  const assigned = Object.entries(interfaces)
    .flatMap(([label, infos = []]) => infos.map((info) => ({ ...info, label, cidr: info.cidr ?? info.address })))
    .filter(({ cidr }) => cidr !== hostRoute(address));
  if (address === host.address || assigned.some((info) => canonicalAddress(info.address) === address))
    throw reject(`is an address of ${host.name}`, unusedRemedy);
  if (isLoopback(host.address)) throw reject(`needs a network, and ${host.name} is on loopback`, proxyRemedy);
  if (isIPv6(address) !== isIPv6(host.address))
    throw reject(`is not of the IP family of ${host.name}, which has ${host.address}`, unusedRemedy);
  requireServed(host, address);
  const subnet = assigned.find(({ cidr }) => containsAddress(cidr, address));
  if (subnet === undefined) {
    const own = assigned.find((info) => info.address === host.address)?.cidr;
    if (own === undefined)
      throw reject(`is in no subnet of an interface of ${host.name} that is up`, `check its link, or ${unusedRemedy}`);
    throw reject(`is not in a subnet of ${host.name}, which has ${own}`, `${unusedRemedy}, or ${proxyRemedy}`);
  }
  if (isReservedIn(subnet.cidr, address)) throw reject(`is reserved in the subnet ${subnet.cidr}`, unusedRemedy);
  const device = subnet.label.replace(/:.*/, "");
  if (/^[0:]+$/.test(subnet.mac)) throw reject(`is on ${device}, which has no ARP or NDP`, proxyRemedy);
  return { device, mac: subnet.mac };
}

/** @throws OperationError "usage" if the server has a virtual IP and listens on one other address only */
export function requireServed(host: HostOutline, address = typedSettings(host.settings).virtualIp): void {
  if (host.role !== "server" || address === undefined || ["0.0.0.0", "::"].includes(bindAddress(host))) return;
  throw usageError(
    `--virtual-ip ${address} is not served with --bind-address on ${host.name}`,
    'use --advertise-address and --bind-address ""',
  );
}

/** The form in which the holder assigns it. With no subnet of its own, it is never the source of a connection. */
export function hostRoute(address: string): string {
  return `${address}/${isIPv6(address) ? 128 : 32}`;
}

/** The subnet's own address, and in IPv4 its broadcast address. */
function isReservedIn(cidr: string, address: string): boolean {
  const { first = 0n, size = 0n } = parseIpRange(cidr) ?? {};
  const offset = addressBits(address) - first;
  return offset === 0n || (!isIPv6(address) && offset === size - 1n);
}
