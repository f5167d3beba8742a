import { isIPv6 } from "node:net";
import { componentPorts } from "@triarch/apimachinery";
import { hostPort, setting, typedSettings, virtualIpUrl } from "@triarch/plans";
import type { WithPlatform } from "@triarch/platform";
import { describeBundle } from "../specs/bundle.ts";
import { ownEndpoint, type HostPaths, type HostSpec, type StoreIdentity } from "../specs/host-spec.ts";
import { isFree } from "./ports.ts";
import type { ComponentPlan, ServerPlan, Topology } from "./topology.ts";

/** The part of a host's description that is known before it joins. */
export type HostOutline = Pick<HostSpec, "role" | "name" | "address" | "settings">;

export const healthPorts = {
  scheduler: componentPorts.scheduler,
  "controller-manager": componentPorts.controllerManager,
  kubelet: componentPorts.kubeletHealth,
  "kube-proxy": componentPorts.proxyMetrics,
} as const;

/** @param busyHealthPorts components whose usual health port is in this list get a random one */
export function hostTopology(spec: HostSpec, paths: HostPaths, busyHealthPorts: readonly number[] = []): Topology {
  const { name, address: ip, settings, clusterId } = spec;
  const { runtime, kubeletPort } = typedSettings(settings);
  const component = (process: keyof typeof healthPorts): ComponentPlan => ({
    process,
    healthPort: busyHealthPorts.includes(healthPorts[process]) ? 0 : healthPorts[process],
    // On a server, a kubelet that runs out of memory or descriptors must not take the control plane with it.
    thread: process !== "kubelet" || spec.role === "agent",
  });
  const servers =
    spec.role === "server"
      ? [ownEndpoint(spec), ...spec.servers.filter((server) => server.name !== name)]
      : spec.servers;
  const api = servers.map((server) => server.apiUrl);
  const worker = {
    name,
    ip,
    kubeletPort,
    dataDir: paths.kubelet,
    enter: [],
    podPidsMax: spec.defaults?.podPidsMax,
    kubelet: component("kubelet"),
    proxy: component("kube-proxy"),
  };
  const elected = {
    scheduler: { ...component("scheduler"), identity: name },
    controllerManager: { ...component("controller-manager"), identity: name },
  };
  return {
    clusterId,
    runtime,
    paths,
    settings,
    bundle: describeBundle(spec, paths.root),
    isLocal: false,
    servers: spec.role === "server" ? [{ ...serverPlan(spec, paths), ...elected }] : [],
    workers: hasWorker(spec) ? [worker] : [],
    hostProxy: !hasWorker(spec) && managesNetwork(spec) ? { ...component("kube-proxy"), ip } : undefined,
    urls: {
      kubectl: usableVirtualIpUrl(spec) ?? api[0] ?? "",
      api,
      apiFromWorkers: api,
      etcd: servers.map((server) => server.etcdUrl),
    },
  };
}

/** The API's URL at the virtual IP, unless this server has found that it does not respond. */
export function usableVirtualIpUrl({ settings, silentVirtualIp }: HostSpec): string | undefined {
  return typedSettings(settings).virtualIp === silentVirtualIp ? undefined : virtualIpUrl(settings);
}

/** Hosts on loopback addresses share one machine, so none of them takes the usual ports. */
export async function busyHealthPorts(
  { address }: HostOutline,
  { platform }: WithPlatform,
): Promise<readonly number[]> {
  const busy = Object.values(healthPorts).map(async (port) =>
    !isLoopback(address) && (await isFree(port, { platform })) ? [] : [port],
  );
  return (await Promise.all(busy)).flat();
}

/** Whether the host runs a kubelet. */
export function hasWorker({ role, settings }: HostOutline): boolean {
  return role === "agent" || typedSettings(settings).worker;
}

/** Whether the host runs kube-proxy. */
export function managesNetwork(host: HostOutline): boolean {
  return typedSettings(host.settings).runtime !== "hollow" && (hasWorker(host) || !isLoopback(host.address));
}

/** The address on which the server and the supervisor listen. */
export function bindAddress({ address, settings }: HostOutline): string {
  return typedSettings(settings).bindAddress ?? (isLoopback(address) ? address : isIPv6(address) ? "::" : "0.0.0.0");
}

/** The supervisor's HTTPS port. Agents open it only for drills. */
export function supervisorPort({ role, settings }: HostOutline): number | undefined {
  return role === "server" || typedSettings(settings).allowFaults ? typedSettings(settings).port + 1 : undefined;
}

export function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1";
}

function serverPlan(spec: HostSpec, paths: HostPaths): Omit<ServerPlan, "scheduler" | "controllerManager"> {
  const listen = (port: "port" | "etcd-port" | "peer-port"): string =>
    hostPort(bindAddress(spec), setting(spec.settings, port));
  // The member publishes its client URL at each start. Its first peer URL stays, because its id may derive from it.
  const withOwnClientUrl = (member: StoreIdentity["members"][number]) =>
    member.name === spec.name ? { ...member, clientUrl: ownEndpoint(spec).etcdUrl } : member;
  return {
    name: spec.name,
    process: "apiserver",
    dataDir: paths.store,
    addresses: [...new Set([spec.address, "127.0.0.1"])],
    listen: { api: [listen("port")], etcd: listen("etcd-port"), peer: listen("peer-port") },
    advertise: hostPort(spec.address, typedSettings(spec.settings).port),
    store: spec.store && { ...spec.store, members: spec.store.members.map(withOwnClientUrl) },
    peerUrlsFile: paths.peerUrls,
  };
}
