// What an engine can do, from its `info`. Pure.
import type { ContainerResources, RuntimeFeatures } from "@triarch/cri";

export interface EngineInfo {
  readonly SecurityOptions?: readonly string[] | null;
  readonly DockerRootDir?: string;
  readonly CgroupDriver?: string;
  readonly MemoryLimit?: boolean;
  readonly CpuCfsQuota?: boolean;
  /** With containerd's store, the snapshotter. */
  readonly Driver?: string;
  readonly DriverStatus?: readonly (readonly string[])[] | null;
  /** Empty or absent unless CDI is turned on. */
  readonly CDISpecDirs?: readonly string[] | null;
  readonly Runtimes?: Readonly<Record<string, unknown>> | null;
  readonly Containerd?: { readonly Address?: string } | null;
}

/** @throws Error for a rootless engine, whose containers the CNI plugins cannot attach */
export function engineFeatures(info: EngineInfo, recursiveReadOnly: boolean): Omit<RuntimeFeatures, "storageDir"> {
  const has = (name: string): boolean => info.SecurityOptions?.some((text) => text.startsWith(`name=${name}`)) === true;
  if (has("rootless"))
    throw new Error("rootless Docker is not supported; use the system's engine, and unset DOCKER_HOST");
  const { CgroupDriver: driver } = info;
  return {
    appArmor: has("apparmor"),
    seLinux: has("selinux"),
    recursiveReadOnly,
    cdiDevices: (info.CDISpecDirs ?? []).length > 0,
    handlers: ["", ...Object.keys(info.Runtimes ?? {}).sort()].map((name) => ({
      name,
      recursiveReadOnly,
      userNamespaces: false,
    })),
    cgroupDriver: driver === "systemd" || driver === "cgroupfs" ? driver : undefined,
  };
}

/** @throws Error for a limit that the engine would drop, with no more than a warning in its response */
export function requireEnforceable(info: EngineInfo, { memoryLimitBytes, cpuQuotaMicros }: ContainerResources): void {
  const lacksMemory = memoryLimitBytes !== undefined && info.MemoryLimit === false;
  const lacksCpu = cpuQuotaMicros !== undefined && info.CpuCfsQuota === false;
  if (!lacksMemory && !lacksCpu) return;
  const name = lacksMemory ? "memory" : "cpu";
  throw new Error(
    `this node cannot enforce a ${name} limit, because its ${name} cgroup controller is missing; run \`triarch doctor\` there, or remove the limit`,
  );
}

export function usesContainerdStore({ DriverStatus }: EngineInfo): boolean {
  return DriverStatus?.some(([, value]) => value?.startsWith("io.containerd.snapshotter")) === true;
}
