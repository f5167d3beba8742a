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
  type MasterSpec,
} from "../specs/cluster-spec.ts";
import type { StoreIdentity } from "../specs/host-spec.ts";
import type { MasterPlan, Topology } from "./topology.ts";

/** The topology of `triarch up`: every master and worker on this machine. */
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
    masters: spec.masters.map((master) => masterPlan(spec, paths, master)),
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
      api: spec.masters.map((master) => `https://127.0.0.1:${master.apiPort}`),
      apiFromWorkers: spec.masters.map((master) => `https://${advertised(master) ?? `127.0.0.1:${master.apiPort}`}`),
      etcd: spec.masters.map(etcdUrlOf),
    },
  };
}

/** The names of the processes that start and stop with a master. */
function processNamesOf(spec: ClusterSpec, master: MasterSpec): readonly [string, string, string] {
  const number = slotOf(spec, master) + 1;
  return [master.name, `scheduler-${number}`, `controller-manager-${number}`];
}

function advertised({ advertiseIp }: MasterSpec): string | undefined {
  return advertiseIp === undefined ? undefined : `${advertiseIp}:${advertisedApiPort}`;
}

function masterPlan(spec: ClusterSpec, paths: ClusterPaths, master: MasterSpec): MasterPlan {
  const [name, scheduler, controllerManager] = processNamesOf(spec, master);
  const advertise = advertised(master);
  return {
    name,
    process: name,
    dataDir: paths.member(name),
    addresses: ["127.0.0.1", master.advertiseIp ?? []].flat(),
    listen: {
      api: [`127.0.0.1:${master.apiPort}`, advertise ?? []].flat(),
      etcd: `127.0.0.1:${master.etcdPort}`,
      peer: `127.0.0.1:${master.peerPort}`,
    },
    advertise,
    store: storeIdentityOf(spec, master),
    scheduler: { process: scheduler, identity: scheduler, healthPort: master.schedulerHealthPort },
    controllerManager: {
      process: controllerManager,
      identity: controllerManager,
      healthPort: master.controllerManagerHealthPort,
    },
  };
}

export function namespaceName(clusterId: string, worker: string): string {
  return `tri${clusterId}-${worker}`;
}

function storeIdentityOf(spec: ClusterSpec, master: MasterSpec): StoreIdentity | undefined {
  const members = spec.masters.filter(({ memberId }) => spec.storeId === undefined || memberId !== undefined);
  if (!members.includes(master)) return undefined;
  return {
    clusterToken: spec.clusterId,
    members: members.map((member) => ({
      name: member.name,
      peerUrl: peerUrlOf(member),
      clientUrl: etcdUrlOf(member),
      ...(member.memberId === undefined ? {} : { id: member.memberId }),
    })),
    ...(spec.storeId === undefined ? {} : { clusterId: spec.storeId }),
    ...(master.joined === true ? { joined: true } : {}),
  };
}
