// The processes of a topology.
import { guardTiming } from "@triarch/failover";
import { join } from "node:path";
import { stringify } from "yaml";
import { settingList } from "@triarch/plans";
import type { Platform, WithPlatform } from "@triarch/platform";
import { programCommand, type ProcessSpec } from "@triarch/supervisor";
import { nodeFailoverMs } from "../settings/node-failover.ts";
import type { ClusterPaths } from "../specs/cluster-spec.ts";
import type { ComponentPlan, ServerPlan, Topology, WorkerPlan } from "../topology/topology.ts";
import {
  belowKubeletConfig,
  controllerManagerFlags,
  extraArguments,
  flagArguments,
  guardFlags,
  hostProxyFlags,
  kubeletFlags,
  proxyFlags,
  schedulerFlags,
  serverMetricsFlags,
  type Flags,
} from "./component-flags.ts";
import { serverConfig } from "./server-config.ts";

/** A process, with what the reconciler needs to know about it. */
export interface HostProcess extends ProcessSpec {
  /** The server or worker that it belongs to. */
  readonly host: string;
  /** Changes when the process must be restarted. */
  readonly fingerprint: string;
  /** A server's configuration, to be written before it starts. */
  readonly config?: { readonly file: string; readonly content: string };
  /** A file that a server reads for each backup, so that it can change without a restart. */
  readonly bundle?: { readonly file: string; readonly content: string };
}

/** The guard's process on a server or an agent. In a local cluster, its worker's name comes first. */
export const hostGuardName = "guard";

/** These follow the membership. A restart for them would disturb every host whenever a server comes or goes. */
const flagsWithoutRestart = ["--server-ip", "--reserved-ports"];

/**
 * By default, glibc raises these thresholds to the largest block that was freed, up to 32 MiB. It then never returns the
 * memory of large requests, which lies between the objects of the watch caches.
 */
const serverAllocator = { MALLOC_MMAP_THRESHOLD_: String(128 * 1024), MALLOC_TRIM_THRESHOLD_: String(1024 * 1024) };

/** Every process to run. A server that has no member yet has none. */
export function processesOf(topology: Topology, { platform }: WithPlatform): readonly HostProcess[] {
  const { servers, workers, hostProxy } = topology;
  const ownedBy =
    (host: string) =>
    (spec: ProcessSpec): HostProcess => {
      const words = spec.command.filter(
        (word, i, all) => ![word, all[i - 1]].some((flag) => flagsWithoutRestart.includes(flag ?? "")),
      );
      // The virtual IP is among the servers' addresses, and a kube-proxy cannot learn it from the API.
      const virtualIp = spec.command.includes("--server-ip") ? settingList(topology.settings, "virtual-ip") : [];
      // The guard's port is among the reserved ones, and kube-proxy opens it.
      const hasGuard = spec.command.includes("--reserved-ports") && nodeFailoverMs(topology.settings) !== undefined;
      return { ...spec, host, fingerprint: [...words, ...virtualIp, ...(hasGuard ? ["guard"] : [])].join("\0") };
    };
  const members = servers.filter(({ store }) => store !== undefined);
  const seenBy = ({ logLevel }: ServerPlan): Topology =>
    logLevel === undefined ? topology : { ...topology, settings: { ...topology.settings, "log-level": logLevel } };
  const proxies =
    hostProxy === undefined ? [] : [component(topology, "kube-proxy", hostProxy, hostProxyFlags(topology))];
  return [
    ...members.map((server) => serverProcess(seenBy(server), server)),
    ...members.flatMap((server) => electedProcesses(seenBy(server), server).map(ownedBy(server.name))),
    ...workers.flatMap((worker) => workerProcesses(platform, topology, worker).map(ownedBy(worker.name))),
    ...proxies.map(ownedBy(servers[0]?.name ?? "")),
  ];
}

/** The guard among the processes of a server or an agent. Unlike the others, it depends on no file of the machine. */
export function guardOf(topology: Topology): HostProcess | undefined {
  const [worker] = topology.workers;
  if (worker === undefined || nodeFailoverMs(topology.settings) === undefined) return undefined;
  const spec = guardProcess(topology, worker);
  return { ...spec, host: worker.name, fingerprint: spec.command.join("\0") };
}

/** The generated configuration file of a server. */
export function configFileOf(paths: ClusterPaths, server: string): string {
  return join(paths.config, `${server}.yaml`);
}

function serverProcess(topology: Topology, server: ServerPlan): HostProcess {
  const file = configFileOf(topology.paths, server.name);
  const config = serverConfig(topology, server);
  const args = flagArguments({ config: file, "log-level": topology.settings["log-level"] });
  return {
    name: server.process,
    host: server.name,
    group: "apiserver",
    command: [...programCommand("apiserver"), ...args],
    env: serverAllocator,
    // A running member has the other members in its log.
    fingerprint: JSON.stringify([args, { ...config, initialCluster: undefined, clusterId: undefined }]),
    config: { file, content: stringify(config) },
    bundle: { file: topology.paths.bundleDescription, content: JSON.stringify(topology.bundle) },
  };
}

function electedProcesses(topology: Topology, apiServer: ServerPlan): ProcessSpec[] {
  const { scheduler, controllerManager } = apiServer;
  const server = topology.urls.api[topology.servers.findIndex(({ name }) => name === apiServer.name)];
  const elected = (
    program: "scheduler" | "controller-manager",
    plan: ServerPlan["scheduler"],
    flags: Flags,
  ): ProcessSpec => ({
    ...component(topology, program, plan, {
      ...flags,
      "leader-elect-server": server,
      ...serverMetricsFlags(topology, apiServer),
    }),
    group: "control",
    lease: { name: `kube-${program}`, identity: plan.identity },
  });
  return [
    elected("scheduler", scheduler, schedulerFlags(topology)),
    elected("controller-manager", controllerManager, controllerManagerFlags(topology)),
  ];
}

function workerProcesses(platform: Platform, topology: Topology, worker: WorkerPlan): ProcessSpec[] {
  const hasGuard = nodeFailoverMs(topology.settings) !== undefined;
  const flags = belowKubeletConfig(kubeletFlags(platform, topology, worker), topology.settings);
  const kubelet = component(topology, "kubelet", worker.kubelet, flags);
  // When the machine shuts down, the kubelet stops the fenced pods before it exits.
  const processes = [hasGuard ? { ...kubelet, extraStopMs: guardTiming.shutdownGraceMs } : kubelet];
  if (topology.runtime !== "hollow")
    processes.push(component(topology, "kube-proxy", worker.proxy, proxyFlags(topology, worker)));
  if (hasGuard) processes.push(guardProcess(topology, worker));
  const [file, ...args] = worker.enter;
  return file === undefined
    ? processes
    : processes.map(({ name, group, command }) => ({ name, group, command: [file, ...args, ...command] }));
}

function guardProcess(topology: Topology, worker: WorkerPlan): ProcessSpec {
  const plan = { process: worker.kubelet.process.replace(/kubelet$/, hostGuardName), healthPort: 0 };
  return component(topology, "node-guard", plan, guardFlags(topology, worker));
}

function component(
  { settings }: Topology,
  program: "scheduler" | "controller-manager" | "kubelet" | "kube-proxy" | "node-guard",
  plan: ComponentPlan,
  flags: Flags,
): ProcessSpec {
  const extra = program === "kube-proxy" || program === "node-guard" ? [] : extraArguments(settings, program);
  const args = flagArguments({ ...flags, "health-port": plan.healthPort, "log-level": settings["log-level"] });
  return {
    name: plan.process,
    group: "node",
    thread: plan.thread === true,
    command: [...programCommand(program), ...args, ...extra],
  };
}
