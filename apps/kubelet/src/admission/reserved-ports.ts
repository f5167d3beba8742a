// A hostPort is a NAT rule, which would take the traffic of a server that listens on that port of the node. Pure.
import type { Pod } from "@triarch/apimachinery";
import { tunnelPort } from "@triarch/cni";
import { ConfigError } from "../containers/config-source.ts";
import { hostPorts } from "../model/host-claims.ts";

/** A pod with host networking gets no such rule, and cannot bind a port that is in use. @throws ConfigError */
export function rejectReservedPorts(pod: Pod, reservedTcpPorts: readonly number[], vxlanPort = tunnelPort): void {
  if (pod.spec?.hostNetwork === true) return;
  const reserved: Partial<Record<string, readonly number[]>> = { tcp: reservedTcpPorts, udp: [vxlanPort] };
  const taken = hostPorts(pod).find(({ hostPort, protocol }) => reserved[protocol]?.includes(hostPort));
  if (taken === undefined) return;
  const port = `${taken.hostPort}/${taken.protocol.toUpperCase()}`;
  throw new ConfigError(`hostPort ${port} is reserved for the node's control plane; use another port`);
}
