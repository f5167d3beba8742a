// The host ports and sysctls of a pod, which both admission and the sandbox read.
import type { Pod } from "@triarch/apimachinery";
import type { PortMapping } from "@triarch/cri";
import { allContainers } from "./pod-containers.ts";

export function hostPorts(pod: Pod): readonly PortMapping[] {
  return allContainers(pod)
    .filter(({ role }) => role === "main" || role === "sidecar")
    .flatMap(({ container }) => container.ports ?? [])
    .flatMap(({ hostPort = 0, containerPort, protocol = "TCP", hostIP = "" }): PortMapping[] => {
      if (hostPort === 0) return [];
      const mapping = { hostPort, containerPort, protocol: protocol.toLowerCase() as PortMapping["protocol"] };
      return [hostIP === "" ? mapping : { ...mapping, hostIp: hostIP }];
    });
}

/** In a sysctl name whose first separator is a slash, slashes and dots trade places. */
export function dotted(name: string): string {
  return /^[^.]*\//.test(name) ? name.replaceAll(/[./]/g, (separator) => (separator === "." ? "/" : ".")) : name;
}
