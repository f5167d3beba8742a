// What is open on each address of a running host: its processes' sockets, and the frontends that kube-proxy reports.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { containsAddress } from "@triarch/apimachinery";
import { isProxy } from "@triarch/host";
import { managesNetwork, tunnelPortOf, usesWireGuard, topologyOf, type DirectoryOf } from "@triarch/host-files";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { readJson, supervisorFiles, type ProcessStatus, type SupervisorState } from "@triarch/supervisor";
import { listeningSockets, socketInodesOf } from "./listening-sockets.ts";
import { listByAddress, type AddressList, type Frontend, type OwnListener } from "./reachable-plan.ts";

export interface Reachable extends AddressList {
  /** The outside networks that are admitted to pods, cluster IPs and DNS. */
  readonly clientCidrs: readonly string[];
  /** What is missing from the list, and why. */
  readonly gaps: readonly string[];
}

interface Published {
  readonly frontends: readonly Frontend[];
  readonly clientCidrs: readonly string[];
}

type HostDirectory = DirectoryOf<"server" | "agent">;

const requestTimeoutMs = 2_000;
const responseBytesMax = 32 * 1024 * 1024;
const healthPortsMax = 4;

export async function listReachable(
  platform: Platform,
  directory: HostDirectory,
  processes: readonly ProcessStatus[],
  inbound: ReadonlyMap<string, boolean> | undefined,
): Promise<Reachable> {
  const { listeners, gaps } = await ownListeners(platform, directory, processes);
  const [proxy, worker] = [processes.find(isProxy), topologyOf(directory).workers[0]];
  let published: Published = { frontends: [], clientCidrs: [] };
  if (proxy !== undefined && worker !== undefined) {
    try {
      published = await readPublished(platform, healthPortsOf(proxy, listeners, worker.proxy.healthPort));
    } catch (error) {
      gaps.push(`the ports that users have published are not listed: ${messageOf(error)}`);
    }
  }
  const { frontends, clientCidrs } = published;
  const interfaces = interfacesOf(platform);
  const list = listByAddress({ interfaces, listeners, frontends, hostAddress: directory.spec.address, inbound });
  return { ...list, clientCidrs, gaps };
}

/** Without IPv6's link-local addresses, of which each pod adds one. */
function interfacesOf({ os }: Platform): Map<string, string> {
  const interfaces = new Map<string, string>();
  for (const [name, infos = []] of Object.entries(os.networkInterfaces()))
    for (const { address } of infos) if (!containsAddress("fe80::/10", address)) interfaces.set(address, name);
  return interfaces;
}

async function ownListeners(
  platform: Platform,
  { spec, paths }: HostDirectory,
  processes: readonly ProcessStatus[],
): Promise<{ listeners: OwnListener[]; gaps: string[] }> {
  const { files } = platform;
  const sockets = await listeningSockets(files);
  // The tunnel's socket belongs to the kernel.
  const tunnelPort = managesNetwork(spec) ? tunnelPortOf(spec.settings) : undefined;
  const listeners = sockets
    .filter(({ protocol, port }) => protocol === "UDP" && port === tunnelPort)
    .map((socket) => ({ ...socket, owner: usesWireGuard(spec.settings) ? "WireGuard" : "VXLAN" }));
  const gaps: string[] = [];
  const supervisorPid = async (): Promise<number> =>
    (JSON.parse(await files.readFile(supervisorFiles(platform, paths).state, "utf8")) as SupervisorState).supervisor
      .pid;
  const children = processes.filter(({ pid }) => pid !== undefined);
  for (const { name, pid } of [{ name: "supervisor", pid: undefined }, ...children]) {
    try {
      const inodes = await socketInodesOf(files, pid ?? (await supervisorPid()));
      for (const socket of sockets) if (inodes.has(socket.inode)) listeners.push({ ...socket, owner: name });
    } catch (error) {
      gaps.push(`the ports of ${name} are not listed: ${messageOf(error)}`);
    }
  }
  return { listeners, gaps };
}

/** kube-proxy takes a random port if another program has the usual one, so only its own sockets are candidates. */
function healthPortsOf(proxy: ProcessStatus, listeners: readonly OwnListener[], usualPort: number): number[] {
  const process = proxy.threadId === undefined ? proxy.name : "supervisor";
  const ports = listeners
    .filter(({ owner, protocol, address }) => owner === process && protocol === "TCP" && address === "127.0.0.1")
    .map(({ port }) => port);
  return ports.includes(usualPort) ? [usualPort] : ports.slice(0, healthPortsMax);
}

/** @param ports on 127.0.0.1, of which one is kube-proxy's health port */
export async function readPublished(platform: Platform, ports: readonly number[]): Promise<Published> {
  let problem = "kube-proxy does not respond";
  for (const port of ports) {
    const options = { agent: false, signal: platform.timers.timeout(requestTimeoutMs) };
    const request = platform.network.request(`http://127.0.0.1:${port}/frontends`, options);
    try {
      const [response] = (await once(request.on("error", () => undefined).end(), "response")) as [IncomingMessage];
      if (response.statusCode !== 200) continue;
      // Not `requestJson`: the pages of a health port are served as plain text.
      const { frontends, clientCidrs = [] } = (await readJson(response, responseBytesMax)) as Partial<Published>;
      if (Array.isArray(frontends)) return { frontends, clientCidrs };
    } catch (error) {
      problem = `the request to kube-proxy failed: ${messageOf(error)}`;
    } finally {
      request.destroy();
    }
  }
  throw new OperationError("unavailable", problem);
}
