import { rule } from "./rule.ts";
import type { ServicePort } from "./service-ports.ts";

/** Opens the health check node port. Its server listens on all addresses, so it is closed on those that were not chosen. */
export function healthCheckRules(port: ServicePort, nodePortCidrs: readonly string[] | undefined): string[] {
  if (port.healthCheckNodePort === 0) return [];
  const comment = `${port.name} health check node port`;
  const match = { chain: "KUBE-NODEPORTS", protocol: "tcp", destinationPort: port.healthCheckNodePort, comment };
  if (nodePortCidrs === undefined) return [rule({ ...match, target: "ACCEPT" })];
  return [
    ...nodePortCidrs.map((destination) => rule({ ...match, destination, target: "ACCEPT" })),
    rule({ ...match, matchesAfterPort: ["-m conntrack --ctstate NEW"], target: "REJECT --reject-with tcp-reset" }),
  ];
}
