// Which of a machine's addresses other hosts should use.
import type { NetworkInterfaceInfo } from "node:os";
import { canonicalAddress, containsAddress } from "@triarch/apimachinery";
import type { HostAddress, ObservedHost } from "@triarch/plans";

type Assigned = Pick<NetworkInterfaceInfo, "address" | "family" | "internal"> & { readonly cidr?: string | null };

export interface NetworkState {
  readonly interfaces: NodeJS.Dict<readonly Assigned[]>;
  /** The content of /proc/net/route, ipv6_route and if_inet6. */
  readonly routes: string;
  readonly routes6: string;
  readonly addresses6: string;
}

/** IFA_F_TEMPORARY, IFA_F_DADFAILED and IFA_F_DEPRECATED: such an address is about to go away. */
const transientFlags = 0x01 | 0x08 | 0x20;

/** Private, shared (as VPNs use them) and loopback ranges. */
const privateRanges = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8", "fc00::/7"];
/** An interface gives itself such an address while DHCP does not respond. */
const linkLocalRange = "169.254.0.0/16";

/** One address if a default route decides; otherwise all that could be meant. */
export function addressCandidates({ interfaces, routes, routes6, addresses6 }: NetworkState): readonly string[] {
  const transient = transientAddresses(addresses6);
  const usable = Object.entries(interfaces)
    .flatMap(([name, addresses = []]) => addresses.map((info) => ({ name, ...info })))
    .filter(({ internal, address }) => !internal && !/^fe[89ab].:/.test(address) && !transient.includes(address));
  const uplinks = { IPv4: /^(\S+)\t00000000\t/m.exec(routes)?.[1], IPv6: ipv6Uplink(routes6) };
  const routed = usable.filter(({ name, family }) => name === uplinks[family]);
  const preferred = routed.find(({ family }) => family === "IPv4");
  if (preferred !== undefined) return [preferred.address];
  if (routed[0] !== undefined) return [routed[0].address];
  const physical = usable.filter(({ name }) => !/^(docker|br-|cni|tri)/.test(name));
  const ipv4 = physical.filter(({ family }) => family === "IPv4");
  return (ipv4.length > 0 ? ipv4 : physical).map(({ address }) => address);
}

/**
 * The address that a joining host advertises: the one from which it reaches the cluster, unless that is a loopback
 * address, as through a tunnel. An IPv6 source may be temporary, so its interface decides.
 */
export function addressTowards(state: NetworkState, source: string): string | undefined {
  const device = deviceOf(state, source);
  if (device === undefined || state.interfaces[device]?.some(({ internal }) => internal)) return undefined;
  if (!source.includes(":")) return source;
  return addressCandidates({ ...state, interfaces: { device: state.interfaces[device] } })[0];
}

export function deviceOf({ interfaces }: Pick<NetworkState, "interfaces">, address: string): string | undefined {
  const wanted = canonicalAddress(address);
  return Object.keys(interfaces).find((name) => interfaces[name]?.some((info) => info.address === wanted));
}

/** @param virtualIp is left out, because it comes and goes, and is never followed anyway */
export function linkOf(
  { interfaces }: Pick<NetworkState, "interfaces">,
  address: string,
  virtualIp?: string,
): ObservedHost["addressLink"] {
  const assigned = interfaces[deviceOf({ interfaces }, address) ?? ""] ?? [];
  const own = assigned.find((info) => info.address === canonicalAddress(address));
  if (own === undefined) return undefined;
  const others = assigned.filter((info) => info !== own && info.family === own.family && info.address !== virtualIp);
  return { prefixLength: prefixLengthOf(own), others: others.map((info) => info.address) };
}

function prefixLengthOf({ cidr }: Assigned): number {
  return Number(cidr?.split("/")[1] ?? 0);
}

/**
 * The address that DHCP has put in the place of a lost one: the only one of its family on the same interface. A public
 * address never follows a private one, because the host would open its ports there.
 *
 * Another program's floating address is no successor. It was seen beside the lost one; or, if it came later, it lacks a
 * network although the lost one had one, which is how keepalived and kube-vip add theirs by default.
 */
export function successorOf(
  { interfaces, addresses6 }: NetworkState,
  lost: { readonly address: string; readonly device: string } & Pick<HostAddress, "prefixLength" | "foreign">,
): string | undefined {
  const isPrivate = (address: string): boolean => privateRanges.some((range) => containsAddress(range, address));
  const family = lost.address.includes(":") ? "IPv6" : "IPv4";
  const addressBits = family === "IPv6" ? 128 : 32;
  const { foreign = [], prefixLength = addressBits } = lost;
  const isFloating = (info: Assigned): boolean =>
    foreign.includes(info.address) || (prefixLengthOf(info) === addressBits && prefixLength < addressBits);
  const sameFamily = interfaces[lost.device]?.filter(
    (info) => info.family === family && !containsAddress(linkLocalRange, info.address) && !isFloating(info),
  );
  const candidates = addressCandidates({ interfaces: { device: sameFamily }, routes: "", routes6: "", addresses6 });
  const allowed = candidates.filter((address) => isPrivate(address) || !isPrivate(lost.address));
  return allowed.length === 1 ? allowed[0] : undefined;
}

/** The interface of the default route with the lowest metric. The kernel lists unreachable routes on `lo`. */
function ipv6Uplink(routes: string): string | undefined {
  const defaults = [...routes.matchAll(/^0{32} 00 \S+ \S+ \S+ (\S+) \S+ \S+ \S+ +(\S+)$/gm)]
    .map(([, metric = "", name]) => ({ metric: Number.parseInt(metric, 16), name }))
    .filter(({ name }) => name !== "lo");
  return defaults.sort((left, right) => left.metric - right.metric)[0]?.name;
}

function transientAddresses(table: string): readonly (string | undefined)[] {
  return [...table.matchAll(/^([\da-f]{32}) \S+ \S+ \S+ (\S+)/gm)]
    .filter(([, , flags = ""]) => (Number.parseInt(flags, 16) & transientFlags) !== 0)
    .map(([, digits = ""]) => canonicalAddress(digits.replace(/.{4}(?!$)/g, "$&:")));
}
