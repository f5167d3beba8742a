// Repairs the pods' bridge, which the CNI plugin sets up only when a pod starts. Pure.
//
// The interfaces of other programs can have the same names as those of pods. So each port that is seen on our bridge gets
// our link group, which the kernel keeps when the bridge is deleted, and only links of that group are attached again.
import { containsAddress, formatIp, parseIpRange } from "@triarch/apimachinery";
import { hostNames } from "@triarch/machine";
import type { Link } from "./links.ts";

export interface BridgePlan {
  /** For `ip -batch`. */
  readonly commands: readonly string[];
  /** The pods may have cached another hardware address for these. */
  readonly restoredGateways: readonly string[];
}

const { podBridge } = hostNames;
const portGroup = String(hostNames.routeProtocol);
/** Without an address of its own, a bridge changes it whenever a pod comes or goes. */
const bridgeMac = "0e:74:63:6e:69:30";

/** @param podCidrs this node's own */
export function planBridge(podCidrs: readonly string[], links: readonly Link[]): BridgePlan {
  const bridge = links.find(({ name }) => name === podBridge);
  const present = (bridge?.addresses ?? [])
    .filter(({ ip }) => !containsAddress("fe80::/10", ip))
    .map(({ cidr }) => cidr);
  const wanted = podCidrs.flatMap(gatewayCidr);
  const isOurs = wanted.some((cidr) => present.includes(cidr));
  const podLinks = links.filter(({ name }) => /^veth[\da-f]{8}$/.test(name));
  const ports = podLinks.filter(({ master, group }) =>
    master === podBridge ? isOurs || group === portGroup : master === undefined && group === portGroup,
  );
  const [first] = ports;
  if (first === undefined || wanted.length === 0) return { commands: [], restoredGateways: [] };
  const missing = wanted.filter((cidr) => !present.includes(cidr));
  const isReplaced = missing.length > 0 || ports.some(({ master }) => master === undefined);
  const commands = [
    ...(bridge === undefined ? [`link add ${podBridge} address ${bridgeMac} mtu ${first.mtu} type bridge`] : []),
    ...(bridge?.isUp === true ? [] : [`link set ${podBridge} up`]),
    // The plugin rejects every new pod while the bridge has the address of another range in place of this node's.
    ...(isOurs ? [] : present.map((cidr) => `address del ${cidr} dev ${podBridge}`)),
    ...missing.map((cidr) => `address replace ${cidr} dev ${podBridge}${cidr.includes(":") ? " nodad" : ""}`),
    ...ports.flatMap(portCommands),
  ];
  return { commands, restoredGateways: isReplaced ? wanted.map((cidr) => cidr.replace(/\/.*/, "")) : [] };
}

function portCommands({ name, master, group, isUp }: Link): string[] {
  const attach = [`link set ${name} master ${podBridge}`, `link set ${name} type bridge_slave hairpin on`];
  return [
    ...(group === portGroup ? [] : [`link set dev ${name} group ${portGroup}`]),
    ...(master === undefined ? attach : []),
    ...(isUp === true ? [] : [`link set ${name} up`]),
  ];
}

function gatewayCidr(podCidr: string): string[] {
  const range = parseIpRange(podCidr);
  return range === undefined ? [] : [`${formatIp(range.family, range.first + 1n)}/${range.prefixLength}`];
}
