import { join } from "node:path";
import { describeBundle } from "../specs/bundle.ts";
import {
  advertisedApiPort,
  etcdUrlOf,
  networks,
  peerUrlOf,
  slotOf,
  type ClusterPaths,
  type ClusterSpec,
  type ServerSpec,
} from "../specs/cluster-spec.ts";
import type { StoreIdentity } from "../specs/host-spec.ts";
import type { ServerPlan, Topology } from "./topology.ts";

/** The topology of `triarch up`: every server and worker on this machine. */
export function localTopology(spec: ClusterSpec, paths: ClusterPaths): Topology {
  const hasContainers = spec.runtime !== "hollow";
  const enter = (worker: string): string[] => ["nsenter", `--net=/run/netns/${namespaceName(spec.clusterId, worker)}`];
  return {
    clusterId: spec.clusterId,
    runtime: spec.runtime,
    paths,
    settings: {
      "snapshot-interval": "0",
      "load-balancer-pool": `${networks.nodePrefix}.200-${networks.nodePrefix}.250`,
      ...spec.settings,
    },
    bundle: describeBundle(spec, paths.root),
    isLocal: true,
    servers: spec.masters.map((server) => serverPlan(spec, paths, server)),
    workers: spec.workers.map(({ name, ip, kubeletPort, kubeletHealthPort, proxyHealthPort, zone, taints }) => ({
      name,
      ...(taints !== undefined && { registration: { zone, taints } }),
      ip,
      kubeletPort,
      dataDir: paths.member(name),
      // `ip netns exec` would also unshare the mount namespace and hide the kubelet's mounts from Docker.
      enter: hasContainers ? enter(name) : [],
      ...(spec.runtime === "cri" && {
        containerd: {
          rootDir: join(paths.member(name), "containerd"),
          stateDir: `/run/triarch-containerd/${spec.clusterId}-${name}`,
          logFile: paths.log(`${name}-containerd`),
          enter: enter(name),
        },
      }),
      kubelet: { process: `${name}-kubelet`, healthPort: kubeletHealthPort },
      proxy: { process: `${name}-proxy`, healthPort: proxyHealthPort },
    })),
    hostProxy: hasContainers
      ? { process: "host-proxy", thread: true, healthPort: spec.hostProxyHealthPort, ip: `${networks.nodePrefix}.1` }
      : undefined,
    urls: {
      kubectl: `https://127.0.0.1:${spec.balancedPort}`,
      api: spec.masters.map((server) => `https://127.0.0.1:${server.apiPort}`),
      apiFromWorkers: spec.masters.map((server) => `https://${advertised(server) ?? `127.0.0.1:${server.apiPort}`}`),
      etcd: spec.masters.map(etcdUrlOf),
    },
  };
}

/** The names of the processes that start and stop with a server. */
function processNamesOf(spec: ClusterSpec, server: ServerSpec): readonly [string, string, string] {
  const number = slotOf(spec, server) + 1;
  return [server.name, `scheduler-${number}`, `controller-manager-${number}`];
}

function advertised({ advertiseIp }: ServerSpec): string | undefined {
  return advertiseIp === undefined ? undefined : `${advertiseIp}:${advertisedApiPort}`;
}

function serverPlan(spec: ClusterSpec, paths: ClusterPaths, server: ServerSpec): ServerPlan {
  const [name, scheduler, controllerManager] = processNamesOf(spec, server);
  const advertise = advertised(server);
  return {
    name,
    process: name,
    dataDir: paths.member(name),
    addresses: ["127.0.0.1", server.advertiseIp ?? []].flat(),
    listen: {
      api: [`127.0.0.1:${server.apiPort}`, advertise ?? []].flat(),
      etcd: `127.0.0.1:${server.etcdPort}`,
      peer: `127.0.0.1:${server.peerPort}`,
    },
    advertise,
    store: storeIdentityOf(spec, server),
    scheduler: { process: scheduler, identity: scheduler, healthPort: server.schedulerHealthPort },
    controllerManager: {
      process: controllerManager,
      identity: controllerManager,
      healthPort: server.controllerManagerHealthPort,
    },
  };
}

export function namespaceName(clusterId: string, worker: string): string {
  return `tri${clusterId}-${worker}`;
}

function storeIdentityOf(spec: ClusterSpec, server: ServerSpec): StoreIdentity | undefined {
  const members = spec.masters.filter(({ memberId }) => spec.storeId === undefined || memberId !== undefined);
  if (!members.includes(server)) return undefined;
  return {
    clusterToken: spec.clusterId,
    members: members.map((member) => ({
      name: member.name,
      peerUrl: peerUrlOf(member),
      clientUrl: etcdUrlOf(member),
      ...(member.memberId === undefined ? {} : { id: member.memberId }),
    })),
    ...(spec.storeId === undefined ? {} : { clusterId: spec.storeId }),
    ...(server.joined === true ? { joined: true } : {}),
  };
}
