// What users have published on this host's addresses, as `triarch doctor` reads it from /frontends. Pure.
import type { Service } from "@triarch/apimachinery";
import type { HostPortPod } from "@triarch/cni";
import { containsAddress, servicePorts, type HostGuard, type IpFamily } from "@triarch/packet-rules";
import { mayOpenOn, type HostPort } from "./host-ports/host-port-rules.ts";

export interface Frontend {
  readonly kind: "nodePort" | "healthCheckNodePort" | "hostPort" | "loadBalancer" | "externalIP";
  readonly owner: string;
  readonly protocol: string;
  readonly port: number;
  readonly addresses: readonly string[];
}

export interface FrontendScope {
  readonly family: IpFamily;
  /** This host's addresses of that family. */
  readonly ips: readonly string[];
  readonly openCidrs: readonly string[] | undefined;
}

export function serviceFrontends(services: readonly Service[], guard: HostGuard, scope: FrontendScope): Frontend[] {
  const open = scope.ips.filter((ip) => scope.openCidrs?.some((cidr) => containsAddress(cidr, ip)) ?? true);
  const ports = servicePorts(services, scope.family).flatMap((port) => guard.guard(port).port ?? []);
  const frontends = ports.flatMap(({ namespacedName: owner, protocol, ...port }): Frontend[] => [
    { kind: "nodePort", owner, protocol, port: port.nodePort, addresses: open },
    { kind: "healthCheckNodePort", owner, protocol: "TCP", port: port.healthCheckNodePort, addresses: open },
    { kind: "loadBalancer", owner, protocol, port: port.port, addresses: port.loadBalancerIps },
    { kind: "externalIP", owner, protocol, port: port.port, addresses: port.externalIps },
  ]);
  // Each port of a Service repeats its health check node port.
  const distinct = new Map(frontends.map((frontend) => [JSON.stringify(frontend), frontend]));
  return [...distinct.values()].filter(({ port, addresses }) => port !== 0 && addresses.length > 0);
}

export function hostPortFrontends(
  pods: ReadonlyMap<HostPortPod, readonly HostPort[]>,
  scope: FrontendScope,
): Frontend[] {
  const open = scope.ips.filter((ip) => mayOpenOn(ip, scope.openCidrs));
  return [...pods].flatMap(([{ namespace, name }, ports]) =>
    ports.map(({ hostIp, hostPort, protocol }) => ({
      kind: "hostPort",
      owner: `${namespace}/${name}`,
      protocol: protocol.toUpperCase(),
      port: hostPort,
      addresses: hostIp === undefined ? open : [hostIp],
    })),
  );
}
