// The addresses of this host on which node ports and hostPorts open.
import type { Node } from "@triarch/apimachinery";
import { familyOf, hostCidr, type IpFamily } from "@triarch/packet-rules";
import { internalIps } from "./cluster-state.ts";
import type { ProxyFlags } from "./flags.ts";

/** @returns undefined if they open on all; an empty list if on none of that family */
export function openCidrsOf(flags: ProxyFlags, node: Node | undefined, family?: IpFamily): string[] | undefined {
  const { nodeportAddresses: chosen, nodeIp } = flags;
  if (chosen === undefined) return undefined;
  const cidrs = chosen === "primary" ? [...new Set([...nodeIp, ...internalIps(node)])].map(hostCidr) : chosen;
  return cidrs.filter((cidr) => family === undefined || familyOf(cidr) === family);
}
