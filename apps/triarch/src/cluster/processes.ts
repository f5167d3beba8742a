// The processes of a topology.
import { join } from "node:path";
import { stringify } from "yaml";
import { programCommand } from "../programs.ts";
import { setting, settingList } from "../settings/settings.ts";
import type { ProcessSpec } from "../supervisor/process-spec.ts";
import { writeIfChanged } from "./certificates.ts";
import type { ClusterPaths } from "./cluster-spec.ts";
import {
  controllerManagerFlags,
  flagArguments,
  hostProxyFlags,
  kubeletFlags,
  proxyFlags,
  schedulerFlags,
  type Flags,
} from "./component-flags.ts";
import { masterConfig } from "./master-config.ts";
import type { ComponentPlan, MasterPlan, Topology, WorkerPlan } from "./topology.ts";

export { processNamesOf } from "./local-topology.ts";

/** Writes the masters' configuration files and returns every process to run. */
export async function prepareProcesses(
  base: Topology,
  logLevel = setting(base.settings, "log-level"),
): Promise<readonly ProcessSpec[]> {
  const topology = { ...base, settings: { ...base.settings, "log-level": logLevel } };
  const { masters, workers, hostProxy } = topology;
  return [
    ...(await Promise.all(masters.map((master) => masterProcess(topology, master)))),
    ...masters.flatMap((master) => electedProcesses(topology, master)),
    ...workers.flatMap((worker) => workerProcesses(topology, worker)),
    ...(hostProxy === undefined ? [] : [component(topology, "kube-proxy", hostProxy, hostProxyFlags(topology))]),
  ];
}

/** The generated configuration file of a master. */
export function configFileOf(paths: ClusterPaths, master: string): string {
  return join(paths.config, `${master}.yaml`);
}

async function masterProcess(topology: Topology, master: MasterPlan): Promise<ProcessSpec> {
  const config = configFileOf(topology.paths, master.name);
  await writeIfChanged(config, stringify(masterConfig(topology, master)));
  const args = flagArguments({ config, "log-level": topology.settings["log-level"] });
  return { name: master.process, group: "master", command: [...programCommand("apiserver"), ...args] };
}

function electedProcesses(topology: Topology, { scheduler, controllerManager }: MasterPlan): ProcessSpec[] {
  const elected = (
    program: "scheduler" | "controller-manager",
    plan: MasterPlan["scheduler"],
    flags: Flags,
  ): ProcessSpec => ({
    ...component(topology, program, plan, flags),
    group: "control",
    lease: { name: `kube-${program}`, identity: plan.identity },
  });
  return [
    elected("scheduler", scheduler, schedulerFlags(topology)),
    elected("controller-manager", controllerManager, controllerManagerFlags(topology)),
  ];
}

function workerProcesses(topology: Topology, worker: WorkerPlan): ProcessSpec[] {
  const processes = [component(topology, "kubelet", worker.kubelet, kubeletFlags(topology, worker))];
  if (topology.runtime === "docker")
    processes.push(component(topology, "kube-proxy", worker.proxy, proxyFlags(topology, worker)));
  const [file, ...args] = worker.enter;
  return file === undefined
    ? processes
    : processes.map(({ name, group, command }) => ({ name, group, command: [file, ...args, ...command] }));
}

function component(
  { settings }: Topology,
  program: "scheduler" | "controller-manager" | "kubelet" | "kube-proxy",
  plan: ComponentPlan,
  flags: Flags,
): ProcessSpec {
  const extra =
    program === "kube-proxy" ? [] : settingList(settings, `${program}-arg`).map((arg) => arg.replace(/^-*/, "--"));
  const args = flagArguments({ ...flags, "health-port": plan.healthPort, "log-level": settings["log-level"] });
  return {
    name: plan.process,
    group: "node",
    thread: plan.thread === true,
    command: [...programCommand(program), ...args, ...extra],
  };
}
