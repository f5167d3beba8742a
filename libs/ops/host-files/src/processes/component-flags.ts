// The flags of each component, for `up`, `server` and `agent` alike. Undefined and empty values are left out.
import { isIP } from "node:net";
import { join } from "node:path";
import { componentPorts, settingsOfComponent, type Setting } from "@triarch/apimachinery";
import { guardFolder } from "@triarch/failover";
import {
  flagsByName,
  setting,
  settingList,
  typedSettings,
  type programsWithExtraFlags,
  type Settings,
} from "@triarch/plans";
import { hostNames } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { kubeconfigOf } from "../credentials/identities.ts";
import { loadBalancerChoice } from "../settings/load-balancers.ts";
import { nodeFailoverMs } from "../settings/node-failover.ts";
import { placeOf, tunnelPortOf, usesWireGuard } from "../settings/sites.ts";
import { wireGuardFolder } from "../specs/host-spec.ts";
import { isLoopback } from "../topology/host-topology.ts";
import {
  containerLogDir,
  proxyStateDir,
  criEndpointOf,
  serviceAddress,
  type ServerPlan,
  type Topology,
  type WorkerPlan,
} from "../topology/topology.ts";
import { controlPlanePorts } from "./control-plane-ports.ts";

export type Flags = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** Flags as arguments; a list becomes one comma-separated value. */
export function flagArguments(flags: Flags): string[] {
  return Object.entries(flags).flatMap(([name, value]) => {
    if (value === undefined || value === false || String(value) === "") return [];
    return value === true ? [`--${name}`] : [`--${name}`, String(value)];
  });
}

/** The given settings whose rows name the component. */
function ownSettings(component: NonNullable<Setting["component"]>, settings: Settings): Flags {
  return Object.fromEntries(settingsOfComponent(component).map((name) => [name, settings[name]]));
}

/** They follow the supervisor's own flags, and so take precedence. */
export function extraArguments(settings: Settings, program: (typeof programsWithExtraFlags)[number]): string[] {
  return settingList(settings, `${program}-arg`).map((arg) => arg.replace(/^-*/, "--"));
}

/** A KubeletConfiguration ranks below the operator's flags, and above those that the supervisor chose. */
export function belowKubeletConfig(flags: Flags, settings: Settings): Flags {
  const extra = flagsByName(settingList(settings, "kubelet-arg"));
  if (!extra.has("config") && !extra.has("config-dir")) return flags;
  return { ...flags, "default-flags": Object.keys(flags).filter((name) => !extra.has(name)) };
}

export function schedulerFlags({ paths }: Topology): Flags {
  return { kubeconfig: kubeconfigOf(paths, "scheduler") };
}

export function controllerManagerFlags({ paths, settings }: Topology): Flags {
  return {
    kubeconfig: kubeconfigOf(paths, "controller-manager"),
    "use-service-account-credentials": true,
    "root-ca-file": join(paths.pki, "ca.crt"),
    "cluster-signing-cert-file": join(paths.pki, "ca.crt"),
    "cluster-signing-key-file": join(paths.pki, "ca.key"),
    "service-account-private-key-file": join(paths.pki, "sa.key"),
    "cluster-cidr": setting(settings, "cluster-cidr"),
    "node-cidr-mask-size-ipv4": settings["node-cidr-mask-size"],
    "dns-service-ip": serviceAddress(settings, 10),
    ...loadBalancerFlags(settings),
    "node-failover": nodeFailoverMs(settings) && settings["node-failover"],
    "volume-standby": typedSettings(settings).volumeStandbyMs > 0 ? settings["volume-standby"] : undefined,
    ...(typedSettings(settings).timing === "fast" ? { "node-monitor-grace-period": 5, "node-eviction-rate": 10 } : {}),
  };
}

function loadBalancerFlags(settings: Topology["settings"]): Flags {
  const { ranges, hosts, virtualIp, onlyService } = loadBalancerChoice(settings);
  if (hosts.length === 0) return { "load-balancer-pool": ranges };
  return {
    "load-balancer-pool": ranges,
    "load-balancer-hosts": hosts,
    "load-balancer-service": onlyService,
    "virtual-ip": virtualIp,
    "control-plane-ports": [...controlPlanePorts(settings).map(String), `${tunnelPortOf(settings)}/UDP`],
  };
}

/** A server's scheduler and controller manager serve metrics at its advertised address, with its certificate. */
export function serverMetricsFlags({ paths }: Topology, { name, advertise }: ServerPlan): Flags {
  const address = advertise?.slice(0, advertise.lastIndexOf(":")).replace(/^\[|\]$/g, "");
  return metricsFlags(address, join(paths.pki, `${name}-apiserver`));
}

/** No pod can reach a loopback address, and the plain HTTP port already serves it. */
function metricsFlags(address: string | undefined, keyPair: string): Flags {
  if (address === undefined || isIP(address) === 0 || isLoopback(address)) return {};
  return { "metrics-address": address, "tls-cert-file": `${keyPair}.crt`, "tls-private-key-file": `${keyPair}.key` };
}

export function kubeletFlags(platform: Platform, topology: Topology, worker: WorkerPlan): Flags {
  const { paths, settings, runtime, clusterId } = topology;
  const zoneName = worker.registration?.zone ?? setting(settings, "zone");
  const zone = zoneName === "" ? [] : [`topology.kubernetes.io/zone=${zoneName}`];
  return {
    kubeconfig: kubeconfigOf(paths, `${worker.name}-kubelet`),
    "node-name": worker.name,
    "node-ip": worker.ip,
    port: worker.kubeletPort,
    "data-dir": worker.dataDir,
    runtime,
    "container-runtime-endpoint": criEndpointOf(topology, worker),
    ...(runtime === "hollow" ? {} : machineFlags(platform, topology, worker)),
    "cluster-id": clusterId,
    "tls-cert": join(paths.pki, `${worker.name}-kubelet-server.crt`),
    "tls-key": join(paths.pki, `${worker.name}-kubelet-server.key`),
    "client-ca": join(paths.pki, "ca.crt"),
    "cluster-dns": serviceAddress(settings, 10),
    "cluster-domain": typedSettings(settings).clusterDomain,
    "reserved-ports": reservedPorts(topology, worker),
    "vxlan-port": usesWireGuard(settings) ? tunnelPortOf(settings) : settings["vxlan-port"],
    ...ownSettings("kubelet", settings),
    "guard-dir": nodeFailoverMs(settings) && guardDir(worker),
    "node-labels": [...zone, ...settingList(settings, "node-label")],
    "register-with-taints": worker.registration?.taints ?? settings["node-taint"],
    ...(typedSettings(settings).timing === "fast" ? { "lease-period": 1 } : {}),
  };
}

export function guardFlags({ paths, settings }: Topology, worker: WorkerPlan): Flags {
  const identity = join(paths.pki, `${worker.name}-kubelet`);
  return {
    kubeconfig: kubeconfigOf(paths, `${worker.name}-kubelet`),
    "node-name": worker.name,
    "node-ip": worker.ip,
    // Nodes on a loopback address may share it.
    port: isLoopback(worker.ip) ? 0 : componentPorts.guard,
    "state-dir": guardDir(worker),
    "node-failover": settings["node-failover"],
    ...ownSettings("node-guard", settings),
    "tls-cert": `${identity}-server.crt`,
    "tls-key": `${identity}-server.key`,
    "client-cert": `${identity}.crt`,
    "client-key": `${identity}.key`,
    ca: join(paths.pki, "ca.crt"),
  };
}

function guardDir({ dataDir }: WorkerPlan): string {
  return join(dataDir, guardFolder);
}

/** For a kubelet that runs real containers. */
function machineFlags(platform: Platform, { servers, paths }: Topology, worker: WorkerPlan): Flags {
  const ownsMachine = worker.enter.length === 0;
  // A quarter of the memory on a server and a tenth elsewhere, up to a limit.
  const [share, limitMiB] = servers.length > 0 ? [0.25, 1024] : [0.1, 256];
  return {
    "system-reserved": `memory=${Math.min(limitMiB, Math.floor((platform.os.totalmem() * share) / 2 ** 20))}Mi`,
    "pod-max-pids": worker.podPidsMax,
    "proxy-state-dir": proxyStateDir(worker),
    "container-log-dir": containerLogDir(worker),
    "images-dir": join(paths.root, "agent", "images"),
    "device-plugin-dir": ownsMachine ? join(hostNames.kubeletRoot, "device-plugins") : undefined,
    "csi-root-dir": ownsMachine ? hostNames.kubeletRoot : undefined,
    "shutdown-grace-period": ownsMachine ? "30s" : undefined,
  };
}

export function proxyFlags(topology: Topology, worker: WorkerPlan): Flags {
  return {
    ...routingFlags(topology),
    ...wireGuardFlags(topology, worker.ip, `${worker.name}-proxy`),
    kubeconfig: kubeconfigOf(topology.paths, `${worker.name}-proxy`),
    "node-name": worker.name,
    "node-ip": worker.ip,
    "reserved-ports": reservedPorts(topology, worker),
    "state-dir": proxyStateDir(worker),
    ...metricsFlags(worker.ip, join(topology.paths.pki, `${worker.name}-kubelet-server`)),
    "cluster-dns": serviceAddress(topology.settings, 10),
    // A worker in its own network namespace cannot reach a resolver on the host's loopback interface.
    "dns-upstream": topology.hostProxy?.ip,
    "tunnel-peer": topology.hostProxy?.ip,
    ...ownSettings("kube-proxy", topology.settings),
  };
}

export function hostProxyFlags(topology: Topology): Flags {
  return {
    ...routingFlags(topology),
    ...wireGuardFlags(topology, topology.hostProxy?.ip ?? "", "host-proxy"),
    kubeconfig: kubeconfigOf(topology.paths, "host-proxy"),
    "node-name": "host",
    host: true,
    "reserved-ports": reservedPorts(topology),
    "node-ip": topology.hostProxy?.ip,
    "cluster-dns": topology.workers.length > 0 ? topology.hostProxy?.ip : undefined,
  };
}

/** The TCP ports of the control plane in the network namespace of a worker, or of the servers. */
function reservedPorts({ servers, hostProxy, urls, settings }: Topology, worker?: WorkerPlan): string[] {
  const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(":") + 1));
  const ports = worker === undefined ? [] : [worker.kubeletPort, worker.kubelet.healthPort, worker.proxy.healthPort];
  if (worker !== undefined && nodeFailoverMs(settings) !== undefined) ports.push(componentPorts.guard);
  if ((worker?.enter.length ?? 0) === 0) {
    const apiPort = portOf(urls.kubectl);
    // The supervisor listens on the port after the API's, also on an agent that allows drills.
    ports.push(apiPort + 1, ...(servers.length > 0 ? [apiPort] : []));
    for (const { listen, scheduler, controllerManager } of servers) {
      ports.push(...[...listen.api, listen.etcd, listen.peer].map(portOf));
      ports.push(scheduler.healthPort, controllerManager.healthPort);
    }
    ports.push(hostProxy?.healthPort ?? 0);
  }
  return [...new Set(ports.filter((port) => port > 0 && port <= 65_535))].map(String);
}

function routingFlags({ settings, urls, servers }: Topology): Flags {
  const serverHosts = urls.apiFromWorkers.map((url) => new URL(url).hostname.replace(/^\[|\]$/g, ""));
  const plainRouting = usesWireGuard(settings) ? undefined : settings["pod-routing"];
  return {
    "server-ip": [...serverHosts.filter((host) => isIP(host) !== 0), ...settingList(settings, "virtual-ip")],
    "virtual-ip": servers.length > 0 ? loadBalancerChoice(settings).virtualIp : undefined,
    "cluster-cidr": setting(settings, "cluster-cidr"),
    "service-cidr": setting(settings, "service-cidr"),
    "cluster-domain": typedSettings(settings).clusterDomain,
    "resolv-conf": settings["resolv-conf"],
    ...(typedSettings(settings).podRouting === "none"
      ? { "network-policy": "false" }
      : { "node-routes": true, "pod-routing": plainRouting, "vxlan-port": settings["vxlan-port"] }),
  };
}

/** With another setting too, because a host that leaves WireGuard keeps the tunnel until the last one has left. */
function wireGuardFlags({ paths, settings, servers, isLocal }: Topology, address: string, identity: string): Flags {
  if (isLocal) return {};
  const { site, privateAddress, directPorts } = placeOf({
    role: servers.length > 0 ? "server" : "agent",
    address,
    settings,
  });
  return {
    wireguard: usesWireGuard(settings),
    "wireguard-port": settings["wireguard-port"],
    "wireguard-dir": join(paths.root, wireGuardFolder),
    "wireguard-certificate": join(paths.pki, `${identity}.crt`),
    site,
    "private-address": privateAddress,
    "direct-ports": directPorts?.map(String),
  };
}
