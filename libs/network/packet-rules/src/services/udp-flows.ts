// A UDP flow keeps its first NAT decision for as long as the client sends, so flows must be deleted when endpoints change.
import type { Endpoint } from "./endpoints.ts";
import type { ServicePort } from "./service-ports.ts";

/** An address at which a UDP Service port receives traffic. */
export interface UdpFrontend {
  /** Undefined for a node port. */
  readonly ip: string | undefined;
  readonly port: number;
  readonly endpoints: readonly Pick<Endpoint, "ip" | "port">[];
}

/** A conntrack entry: where the client sends, and where replies come from. */
export interface UdpFlow {
  readonly destination: Pick<Endpoint, "ip" | "port">;
  readonly replySource: Pick<Endpoint, "ip" | "port">;
}

/** Empty unless the port is UDP. */
export function udpFrontendsOf(port: ServicePort, all: readonly Endpoint[]): UdpFrontend[] {
  if (port.protocol !== "UDP") return [];
  const endpoints = all.filter((endpoint) => endpoint.ready || (endpoint.serving && endpoint.terminating));
  return [
    ...[port.clusterIp, ...port.externalIps, ...port.loadBalancerIps].map((ip) => ({ ip, port: port.port, endpoints })),
    ...(port.nodePort === 0 ? [] : [{ ip: undefined, port: port.nodePort, endpoints }]),
  ];
}

/** The flows to these frontends that lead to no current endpoint. Of two entries for an address, the later counts. */
export function staleUdpFlows(
  flows: readonly UdpFlow[],
  frontends: readonly UdpFrontend[],
  localIps: ReadonlySet<string>,
): UdpFlow[] {
  const byAddress = new Map(frontends.map(({ ip = "", port, endpoints }) => [`${ip} ${port}`, endpoints]));
  return flows.filter(({ destination: { ip, port }, replySource }) => {
    const endpoints = byAddress.get(`${ip} ${port}`) ?? (localIps.has(ip) ? byAddress.get(` ${port}`) : undefined);
    return endpoints?.every((endpoint) => endpoint.ip !== replySource.ip || endpoint.port !== replySource.port);
  });
}
