// From our terms to Docker's request bodies. Pure.
import type { ContainerCreateOptions, ContainerInspectInfo, HostConfig, MountSettings } from "dockerode";
import { defaultLogLimits } from "@triarch/cri";
import type {
  ContainerConfig,
  ContainerResources,
  ContainerSecurity,
  LogLimits,
  Mount,
  PodIdentity,
  Sandbox,
  SandboxConfig,
  SeLinuxOptions,
} from "@triarch/cri";
import { containerLabels, labelNames, sandboxLabels, type NodeLabels } from "./labels.ts";

/** The longest sleep of busybox: 68 years. */
const pauseCommand = ["sleep", "2147483647"];
const pauseUser = "65535";
const sandboxOomScoreAdjust = -998;
const nodeNamespaceFile = "/node-netns";
const cpuPeriodMicros = 100_000;
/**
 * With live-restore it is systemd that stops containers at a shutdown, and it would wait 90 s for a sandbox, which ignores
 * SIGTERM. runc passes this to the scope. Engines before Docker 24 ignore the field.
 */
const sandboxStopTimeout: object = { Annotations: { "org.systemd.property.TimeoutStopUSec": "uint64 10000000" } };

export interface PauseImage {
  readonly image: string;
  /** Default: a long sleep, for an image that has one. */
  readonly command?: readonly string[];
}

/** @param nodeNamespace for a pod with host networking on a node that is a network namespace: that namespace's path */
export function sandboxOptions(
  node: NodeLabels,
  pause: PauseImage,
  config: SandboxConfig,
  nodeNamespace?: string,
): ContainerCreateOptions {
  const command = pause.command ?? pauseCommand;
  // Changing the user drops the capabilities that entering the namespace needed.
  const enter = ["nsenter", `-n${nodeNamespaceFile}`, "-S", pauseUser, "-G", pauseUser];
  return {
    name: containerName(node, "POD", config.pod, config.attempt),
    Image: pause.image,
    Entrypoint: [],
    ...(nodeNamespace === undefined ? { Cmd: [...command], User: pauseUser } : { Cmd: [...enter, ...command] }),
    Hostname: config.hostname,
    Labels: { ...sandboxLabels(node, config) },
    HostConfig: {
      NetworkMode: config.hostNetwork && nodeNamespace === undefined ? "host" : "none",
      IpcMode: config.hostIpc === true ? "host" : "shareable",
      ...(config.hostPid ? { PidMode: "host" } : {}),
      // The first process of a shared namespace inherits orphans and must reap them.
      ...(config.sharePid === true && nodeNamespace === undefined ? { Init: true } : {}),
      ...(config.runtimeHandler === undefined ? {} : { Runtime: config.runtimeHandler }),
      ...(nodeNamespace === undefined
        ? {}
        : { CapAdd: ["SYS_ADMIN"], Binds: [`${nodeNamespace}:${nodeNamespaceFile}`] }),
      ...(config.cgroupParent === undefined ? {} : { CgroupParent: config.cgroupParent }),
      ...sandboxStopTimeout,
      CpuShares: 2,
      OomScoreAdj: sandboxOomScoreAdjust,
      Sysctls: { ...config.sysctls },
      LogConfig: { Type: "none", Config: {} },
      SecurityOpt: ["no-new-privileges", ...labelOptions(config.seLinux)],
    },
  };
}

/** @param environment the sandbox as Docker reports it, and whether the engine has recursive read-only mounts */
export function containerOptions(
  node: NodeLabels & { readonly logLimits?: LogLimits | undefined },
  sandbox: Sandbox,
  config: ContainerConfig,
  environment: { readonly sandbox: ContainerInspectInfo; readonly recursiveReadOnly: boolean },
): ContainerCreateOptions {
  const { security, cdiDevices = [] } = config;
  const { fileBytesMax, filesMax } = node.logLimits ?? defaultLogLimits;
  const { plain = [], relabelled = [] } = Object.groupBy(config.mounts, (mount) =>
    mount.relabel === true && mount.recursiveReadOnly !== true ? "relabelled" : "plain",
  );
  return {
    name: containerName(node, config.name, sandbox.pod, config.attempt),
    Image: config.image,
    ...(config.command === undefined ? {} : { Entrypoint: [...config.command] }),
    // Naming a command drops the image's own arguments.
    ...(config.args === undefined && config.command === undefined ? {} : { Cmd: [...(config.args ?? [])] }),
    ...(config.workingDir === undefined ? {} : { WorkingDir: config.workingDir }),
    ...(security.user === undefined ? {} : { User: security.user }),
    ...(config.stopSignal === undefined ? {} : { StopSignal: config.stopSignal }),
    Env: config.env.map(({ name, value }) => `${name}=${value}`),
    Labels: { ...containerLabels(node, sandbox, config) },
    OpenStdin: config.stdin,
    StdinOnce: config.stdinOnce === true,
    Tty: config.tty,
    Healthcheck: { Test: ["NONE"] },
    HostConfig: {
      ...namespaceOptions(environment.sandbox, config),
      ...resourceOptions(config.resources),
      Mounts: plain.map((mount) => mountSettings(mount, environment.recursiveReadOnly)),
      ...(relabelled.length === 0 ? {} : { Binds: relabelled.map(relabellingBind) }),
      OomScoreAdj: config.oomScoreAdjust ?? 0,
      Privileged: security.privileged,
      // Node agents map processes to cgroups, which needs the host's view of them.
      ...(security.privileged ? { CgroupnsMode: "host" } : {}),
      Devices: (config.devices ?? []).map(({ hostPath, containerPath, permissions }) => ({
        PathOnHost: hostPath,
        PathInContainer: containerPath,
        CgroupPermissions: permissions,
      })),
      ...(cdiDevices.length === 0 ? {} : { DeviceRequests: [{ Driver: "cdi", DeviceIDs: [...cdiDevices] }] }),
      ReadonlyRootfs: security.readOnlyRootFilesystem,
      CapAdd: [...security.addCapabilities],
      CapDrop: [...security.dropCapabilities],
      GroupAdd: security.supplementalGroups.map(String),
      SecurityOpt: securityOptions(security),
      RestartPolicy: { Name: "no" },
      LogConfig: { Type: "json-file", Config: { "max-size": String(fileBytesMax), "max-file": String(filesMax) } },
    },
  };
}

export function resourceOptions({ cpuShares, cpuQuotaMicros, memoryLimitBytes }: ContainerResources): HostConfig {
  return {
    ...(cpuShares === undefined ? {} : { CpuShares: cpuShares }),
    ...(cpuQuotaMicros === undefined ? {} : { CpuPeriod: cpuPeriodMicros, CpuQuota: cpuQuotaMicros }),
    // Equal to Memory: no swap.
    ...(memoryLimitBytes === undefined ? {} : { Memory: memoryLimitBytes, MemorySwap: memoryLimitBytes }),
  };
}

function namespaceOptions({ Id, HostConfig: host, Config }: ContainerInspectInfo, config: ContainerConfig): HostConfig {
  const pidOwner = Config.Labels[labelNames.sharePid] === "true" ? Id : config.pidOf;
  return {
    NetworkMode: `container:${Id}`,
    IpcMode: host.IpcMode === "host" ? "host" : `container:${Id}`,
    PidMode: host.PidMode === "host" ? "host" : pidOwner === undefined ? "" : `container:${pidOwner}`,
    Runtime: host.Runtime,
    CgroupParent: host.CgroupParent,
  };
}

function securityOptions({ noNewPrivileges, seccomp, appArmor, seLinux }: ContainerSecurity): string[] {
  return [
    ...(noNewPrivileges ? ["no-new-privileges"] : []),
    ...(seccomp === undefined ? [] : [`seccomp=${seccomp}`]),
    ...(appArmor === undefined ? [] : [`apparmor=${appArmor}`]),
    ...labelOptions(seLinux),
  ];
}

function labelOptions(seLinux: SeLinuxOptions = {}): string[] {
  return Object.entries(seLinux).map(([part, value]) => `label=${part}:${value}`);
}

/** Docker relabels only mounts in this older notation. @throws Error for a path that the notation cannot hold */
function relabellingBind({ hostPath, containerPath, readOnly, propagation }: Mount): string {
  const path = [hostPath, containerPath].find((path) => path.includes(":"));
  if (path !== undefined) throw new Error(`with SELinux, Docker cannot mount ${path}, because it contains a colon`);
  const options = ["Z", ...(readOnly ? ["ro"] : []), ...(propagation === undefined ? [] : [propagation])];
  return `${hostPath}:${containerPath}:${options.join(",")}`;
}

function mountSettings(mount: Mount, engineHasRecursion: boolean): MountSettings {
  // From API 1.44 on, read-only is recursive by default. In Kubernetes it is not.
  const recursion =
    mount.recursiveReadOnly === true ? { ReadOnlyForceRecursive: true } : { ReadOnlyNonRecursive: true };
  const bindOptions = {
    // Without a mode Docker uses rprivate, or rslave where the source overlaps its own directory.
    ...(mount.propagation === undefined ? {} : { Propagation: mount.propagation }),
    ...(mount.readOnly && engineHasRecursion ? recursion : {}),
  };
  return {
    Type: "bind",
    Source: mount.hostPath,
    Target: mount.containerPath,
    ReadOnly: mount.readOnly,
    BindOptions: bindOptions as NonNullable<MountSettings["BindOptions"]>,
  };
}

/** A cluster that was restored from a snapshot has the same pod uids as its source, so the name includes the cluster. */
function containerName(node: NodeLabels, container: string, pod: PodIdentity, attempt: number): string {
  return `triarch_${container}_${pod.name}_${pod.namespace}_${pod.uid}_${attempt}_${node.clusterId}`;
}
