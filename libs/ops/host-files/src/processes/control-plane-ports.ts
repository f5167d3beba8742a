import { componentPorts } from "@triarch/apimachinery";
import { typedSettings, type Settings } from "@triarch/plans";
import { healthPorts } from "../topology/host-topology.ts";

/** The TCP ports that no Service is given. A host that uses others than this server has them protected by its kube-proxy. */
export function controlPlanePorts(settings: Settings): number[] {
  const { port, etcdPort, peerPort, kubeletPort } = typedSettings(settings);
  return [
    port,
    port + 1,
    etcdPort,
    peerPort,
    kubeletPort,
    componentPorts.guard,
    componentPorts.proxyHealth,
    ...Object.values(healthPorts),
  ];
}
