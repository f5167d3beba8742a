import { field, message } from "@triarch/protobuf";
// The messages of CRI v1 that several methods share, with only the fields that triarch reads or writes.

const { boolean, integer, integers, list, nested, string, stringMap, strings } = field;

export const namespaceModes = { pod: 0, container: 1, node: 2, target: 3 } as const;
export const containerStates = { created: 0, running: 1, exited: 2, unknown: 3 } as const;
export const sandboxStates = { ready: 0, notReady: 1 } as const;
export const profileTypes = { runtimeDefault: 0, unconfined: 1, localhost: 2 } as const;
export const protocols = { tcp: 0, udp: 1, sctp: 2 } as const;
export const propagations = { rprivate: 0, rslave: 1, rshared: 2 } as const;

/** A number or an enum whose absence differs from zero. */
export const wrapped = message({ value: integer(1) });
export const imageSpec = message({ image: string(1), userSpecifiedImage: string(18) });
export const sandboxMetadata = message({ name: string(1), uid: string(2), namespace: string(3), attempt: integer(4) });
const containerMetadata = message({ name: string(1), attempt: integer(2) });
const idMapping = message({ hostId: integer(1), containerId: integer(2), length: integer(3) });
const seLinuxOptions = message({ user: string(1), role: string(2), type: string(3), level: string(4) });
const profile = message({ type: integer(1), localhostRef: string(2) });

export const namespaceOptions = message({
  network: integer(1),
  pid: integer(2),
  ipc: integer(3),
  targetId: string(4),
  user: nested(5, message({ mode: integer(1), uids: list(2, idMapping), gids: list(3, idMapping) })),
});

export const linuxResources = message({
  cpuPeriod: integer(1),
  cpuQuota: integer(2),
  cpuShares: integer(3),
  memoryLimit: integer(4),
  oomScoreAdjust: integer(5),
  hugePageLimits: list(8, message({ pageSize: string(1), limit: integer(2) })),
  unified: stringMap(9),
  memoryAndSwapLimit: integer(10),
});

const sandboxSecurity = message({
  namespaces: nested(1, namespaceOptions),
  seLinux: nested(2, seLinuxOptions),
  privileged: boolean(6),
  seccomp: nested(9, profile),
});

export const sandboxConfig = message({
  metadata: nested(1, sandboxMetadata),
  hostname: string(2),
  logDirectory: string(3),
  portMappings: list(
    5,
    message({ protocol: integer(1), containerPort: integer(2), hostPort: integer(3), hostIp: string(4) }),
  ),
  labels: stringMap(6),
  annotations: stringMap(7),
  linux: nested(
    8,
    message({
      cgroupParent: string(1),
      security: nested(2, sandboxSecurity),
      sysctls: stringMap(3),
      overhead: nested(4, linuxResources),
      resources: nested(5, linuxResources),
    }),
  ),
});

export const containerSecurity = message({
  capabilities: nested(1, message({ add: strings(1), drop: strings(2) })),
  privileged: boolean(2),
  namespaces: nested(3, namespaceOptions),
  seLinux: nested(4, seLinuxOptions),
  uid: nested(5, wrapped),
  username: string(6),
  readOnlyRootFilesystem: boolean(7),
  supplementalGroups: integers(8),
  noNewPrivileges: boolean(11),
  gid: nested(12, wrapped),
  maskedPaths: strings(13),
  readOnlyPaths: strings(14),
  seccomp: nested(15, profile),
  appArmor: nested(16, profile),
  strictGroups: boolean(17),
});

const mount = message({
  containerPath: string(1),
  hostPath: string(2),
  readOnly: boolean(3),
  relabel: boolean(4),
  propagation: integer(5),
  uidMappings: list(6, idMapping),
  gidMappings: list(7, idMapping),
  recursiveReadOnly: boolean(8),
});

export const containerConfig = message({
  metadata: nested(1, containerMetadata),
  image: nested(2, imageSpec),
  command: strings(3),
  args: strings(4),
  workingDir: string(5),
  env: list(6, message({ name: string(1), value: string(2) })),
  mounts: list(7, mount),
  devices: list(8, message({ containerPath: string(1), hostPath: string(2), permissions: string(3) })),
  labels: stringMap(9),
  annotations: stringMap(10),
  logPath: string(11),
  stdin: boolean(12),
  stdinOnce: boolean(13),
  tty: boolean(14),
  linux: nested(15, message({ resources: nested(1, linuxResources), security: nested(2, containerSecurity) })),
  cdiDevices: list(17, message({ name: string(1) })),
});

export const sandboxStatus = message({
  id: string(1),
  metadata: nested(2, sandboxMetadata),
  state: integer(3),
  createdAtNanos: integer(4),
  network: nested(5, message({ ip: string(1), additionalIps: list(2, message({ ip: string(1) })) })),
  linux: nested(6, message({ namespaces: nested(1, message({ options: nested(2, namespaceOptions) })) })),
  annotations: stringMap(8),
  runtimeHandler: string(9),
});

const linuxUser = message({ uid: integer(1), gid: integer(2), supplementalGroups: integers(3) });

export const containerStatus = message({
  id: string(1),
  metadata: nested(2, containerMetadata),
  state: integer(3),
  createdAtNanos: integer(4),
  startedAtNanos: integer(5),
  finishedAtNanos: integer(6),
  exitCode: integer(7),
  imageRef: string(9),
  reason: string(10),
  message: string(11),
  labels: stringMap(12),
  annotations: stringMap(13),
  logPath: string(15),
  resources: nested(16, message({ linux: nested(1, linuxResources) })),
  user: nested(18, message({ linux: nested(1, linuxUser) })),
});

export const containerStats = message({
  attributes: nested(1, message({ id: string(1) })),
  cpu: nested(2, message({ usageNanos: nested(2, wrapped) })),
  memory: nested(3, message({ workingSetBytes: nested(2, wrapped) })),
  writableLayer: nested(4, message({ usedBytes: nested(3, wrapped) })),
});
