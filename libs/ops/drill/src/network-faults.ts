// The packets that a network fault drops.
import { advertisedApiPort } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import type { NetworkFault } from "@triarch/supervisor";

const portOf = (url: string): number => Number(new URL(url).port);

/** Between one server and its peers, in both directions. */
export function peerTraffic(
  own: ServerEndpoint,
  servers: readonly ServerEndpoint[],
  probability: number,
): NetworkFault {
  const remotePorts = servers.map((server) => portOf(server.peerUrl));
  return { kind: "drop-packets", listenPort: portOf(own.peerUrl), remotePorts, probability };
}

/** From a kubelet to every API server. */
export function apiTraffic(servers: readonly ServerEndpoint[]): NetworkFault {
  const remotePorts = [advertisedApiPort, ...servers.map((server) => portOf(server.apiUrl))];
  return { kind: "drop-packets", remotePorts, probability: 1 };
}
