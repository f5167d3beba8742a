// From the kubelet's terms to CRI requests. Pure.
import type { ContainerConfig, ContainerResources, IdRange, SandboxConfig } from "@triarch/cri";
import type { Init } from "@triarch/protobuf";
import type * as messages from "./api/messages.ts";
import { namespaceModes, profileTypes, propagations, protocols } from "./api/messages.ts";
import { annotationNames, labelNames, podLabels, type NodeLabels } from "./labels.ts";

const cpuPeriodMicros = 100_000;

/** A CRI runtime hides only what the request names. */
const maskedPaths = [
  ...[
    "acpi",
    "asound",
    "interrupts",
    "kcore",
    "keys",
    "latency_stats",
    "sched_debug",
    "scsi",
    "timer_list",
    "timer_stats",
  ].map((name) => `/proc/${name}`),
  "/sys/devices/virtual/powercap",
  "/sys/firmware",
];
const readOnlyPaths = ["bus", "fs", "irq", "sys", "sysrq-trigger"].map((name) => `/proc/${name}`);

export interface SandboxPlacement {
  /** Unique among the pod's sandboxes in the runtime, which include retired ones. */
  readonly sequence: number;
  readonly logDirectory: string;
}

export function sandboxRequest(
  node: NodeLabels,
  config: SandboxConfig,
  { sequence, logDirectory }: SandboxPlacement,
): Init<typeof messages.sandboxConfig> {
  const stored = JSON.stringify({ ...config, annotations: undefined });
  return {
    metadata: { ...config.pod, attempt: sequence },
    // With host networking the pod shares the machine's UTS namespace.
    hostname: config.hostNetwork ? "" : config.hostname,
    logDirectory,
    portMappings: config.portMappings.map((mapping) => ({ ...mapping, protocol: protocols[mapping.protocol] })),
    labels: podLabels(node, config.pod),
    annotations: { ...config.annotations, [annotationNames.sandboxConfig]: stored },
    linux: {
      cgroupParent: config.cgroupParent,
      sysctls: config.sysctls,
      resources: config.resources && resourcesRequest(config.resources),
      overhead: config.overhead && resourcesRequest(config.overhead),
      security: {
        namespaces: namespacesOf(config),
        privileged: config.privileged,
        seLinux: config.seLinux,
        seccomp: { type: profileTypes.runtimeDefault },
      },
    },
  };
}

export function containerRequest(
  node: NodeLabels,
  sandbox: SandboxConfig,
  config: ContainerConfig,
  machine: { readonly imageId: string; readonly cgroupV2: boolean },
): Init<typeof messages.containerConfig> {
  const mappings = idMappings(sandbox.userNamespace);
  return {
    metadata: { name: config.name, attempt: config.attempt },
    image: { image: machine.imageId, userSpecifiedImage: config.image },
    command: config.command,
    args: config.args,
    workingDir: config.workingDir,
    env: config.env,
    mounts: config.mounts.map((mount) => ({
      ...mount,
      propagation: propagations[mount.propagation ?? "rprivate"],
      uidMappings: mappings,
      gidMappings: mappings,
    })),
    devices: config.devices,
    cdiDevices: config.cdiDevices?.map((name) => ({ name })),
    labels: { ...podLabels(node, sandbox.pod), [labelNames.container]: config.name },
    annotations: {
      ...config.deviceAnnotations,
      [annotationNames.image]: config.image,
      [annotationNames.annotation]: config.annotation ?? "",
      [annotationNames.stopSignal]: config.stopSignal ?? "",
      [annotationNames.tty]: String(config.tty),
    },
    logPath: `${config.name}/${config.attempt}.log`,
    stdin: config.stdin,
    stdinOnce: config.stdinOnce,
    tty: config.tty,
    linux: {
      resources: {
        ...resourcesRequest(config.resources),
        oomScoreAdjust: config.oomScoreAdjust,
        // The kernel kills the whole container instead of one of its processes.
        unified: machine.cgroupV2 ? { "memory.oom.group": "1" } : {},
      },
      security: securityOf(sandbox, config),
    },
  };
}

export function resourcesRequest(resources: ContainerResources): Init<typeof messages.linuxResources> {
  const { cpuShares, cpuQuotaMicros, memoryLimitBytes, hugePageLimitsBytes = {} } = resources;
  return {
    cpuShares,
    cpuQuota: cpuQuotaMicros,
    cpuPeriod: cpuQuotaMicros === undefined ? undefined : cpuPeriodMicros,
    memoryLimit: memoryLimitBytes,
    // Equal to the memory limit: no swap.
    memoryAndSwapLimit: memoryLimitBytes,
    hugePageLimits: Object.entries(hugePageLimitsBytes).map(([pageSize, limit]) => ({ pageSize, limit })),
  };
}

function securityOf(
  sandbox: SandboxConfig,
  { security, pidOf }: ContainerConfig,
): Init<typeof messages.containerSecurity> {
  const [user, group] = security.user?.split(":") ?? [];
  const isUid = user !== undefined && /^\d+$/.test(user);
  return {
    privileged: security.privileged,
    capabilities: {
      add: security.addCapabilities.map(capabilityName),
      drop: security.dropCapabilities.map(capabilityName),
    },
    namespaces: namespacesOf(sandbox, pidOf),
    seLinux: security.seLinux,
    ...(isUid ? { uid: { value: Number(user) } } : { username: user }),
    gid: group === undefined ? undefined : { value: Number(group) },
    supplementalGroups: security.supplementalGroups,
    strictGroups: security.strictGroups,
    readOnlyRootFilesystem: security.readOnlyRootFilesystem,
    noNewPrivileges: security.noNewPrivileges,
    ...(security.unmaskedProc === true ? {} : { maskedPaths, readOnlyPaths }),
    seccomp: profileOf(security.seccomp, security.seccompFile),
    // On a host without AppArmor, containerd rejects any profile, even the default one.
    appArmor: security.appArmor === undefined ? undefined : profileOf(security.appArmor, security.appArmor),
  };
}

/** Docker also accepts the prefix. containerd would add a second one and ignore the result. */
function capabilityName(name: string): string {
  return name.toUpperCase().replace(/^CAP_/, "");
}

function profileOf(profile: string | undefined, localhostRef: string | undefined) {
  if (profile === undefined) return { type: profileTypes.runtimeDefault };
  return profile === "unconfined" ? { type: profileTypes.unconfined } : { type: profileTypes.localhost, localhostRef };
}

function namespacesOf(config: SandboxConfig, targetId?: string): Init<typeof messages.namespaceOptions> {
  const { pod, node, container, target } = namespaceModes;
  const mappings = idMappings(config.userNamespace);
  const ownPid = targetId === undefined ? { pid: container } : { pid: target, targetId };
  return {
    network: config.hostNetwork ? node : pod,
    ipc: config.hostIpc === true ? node : pod,
    ...(config.hostPid ? { pid: node } : config.sharePid === true ? { pid: pod } : ownPid),
    user: mappings === undefined ? undefined : { mode: pod, uids: mappings, gids: mappings },
  };
}

function idMappings(range: IdRange | undefined) {
  return range && [{ ...range, containerId: 0 }];
}
