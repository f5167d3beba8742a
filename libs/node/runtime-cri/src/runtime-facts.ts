// What a runtime can do and how it is configured. CRI reports part of it. The rest is in the verbose status where the
// runtime provides one, and otherwise has the usual default.
import { existsSync, readFileSync } from "node:fs";
import type { CgroupDriver, RuntimeFeatures, RuntimeHandler } from "@triarch/cri";
import { grpcCodes, hasGrpcCode } from "@triarch/grpc";
import type { Value } from "@triarch/protobuf";
import type { Connection } from "./api/connection.ts";
import { cgroupDrivers, cri } from "./api/methods.ts";
import { isCrio, readCrioConfig, type CrioConfig } from "./crio-config.ts";

export interface RuntimeFacts {
  readonly features: RuntimeFeatures;
  /** Where the runtime reads its CNI configuration. */
  readonly cniConfDir: string;
  readonly cgroupV2: boolean;
}

export interface Reports {
  readonly crio?: CrioConfig | undefined;
  readonly status: Value<typeof cri.status.response>;
  /** Undefined if the runtime is too old to report it. */
  readonly cgroupDriver: number | undefined;
  readonly storageDir: string | undefined;
}

export interface KernelFacts {
  readonly appArmor: boolean;
  readonly seLinux: boolean;
  readonly cgroupV2: boolean;
}

interface VerboseConfig {
  readonly containerd?: {
    readonly defaultRuntimeName?: string;
    readonly runtimes?: Readonly<Record<string, { readonly options?: { readonly SystemdCgroup?: boolean } | null }>>;
  };
  readonly cni?: { readonly confDir?: string };
  readonly disableApparmor?: boolean;
  readonly enableSelinux?: boolean;
  readonly enableCDI?: boolean | null;
  readonly cdiSpecDirs?: readonly string[] | null;
}

export async function readRuntimeFacts(connection: Connection): Promise<RuntimeFacts> {
  const [status, config, fileSystems] = await Promise.all([
    connection.call(cri.status, { verbose: true }),
    connection.call(cri.runtimeConfig, {}).catch((error: unknown) => {
      if (!hasGrpcCode(error, grpcCodes.unimplemented)) throw error;
    }),
    connection.call(cri.imageFileSystems, {}),
  ]);
  const storageDir = fileSystems.items[0]?.id?.mountPoint;
  const crio = isCrio(status.info) ? await readCrioConfig(connection.socketPath) : undefined;
  return runtimeFacts({ crio, status, cgroupDriver: config?.linux?.cgroupDriver, storageDir }, kernelFacts());
}

/** Pure. */
export function runtimeFacts({ crio, status, cgroupDriver, storageDir }: Reports, kernel: KernelFacts): RuntimeFacts {
  const config = JSON.parse(status.info["config"] ?? "{}") as VerboseConfig;
  const handler = status.handlers.find(({ name }) => name === "")?.features;
  // A runtime that reports its configuration has CDI only if that says so. containerd is to drop the switch.
  const hasCdi = config.containerd === undefined || (config.enableCDI ?? config.cdiSpecDirs !== undefined);
  return {
    cniConfDir: crio?.networkDir || config.cni?.confDir || "/etc/cni/net.d",
    cgroupV2: kernel.cgroupV2,
    features: {
      appArmor: kernel.appArmor && config.disableApparmor !== true,
      seLinux: kernel.seLinux && config.enableSelinux !== false,
      recursiveReadOnly: handler?.recursiveReadOnly === true,
      userNamespaces: handler?.userNamespaces === true,
      strictGroups: status.features?.strictGroups === true ? "always" : "never",
      deviceAnnotations: hasCdi,
      cdiDevices: hasCdi,
      handlers: handlersOf(status, config),
      cgroupDriver: driverOf(cgroupDriver, config),
      storageDir,
    },
  };
}

/** containerd before 2.0 names its handlers only in its configuration. */
function handlersOf(status: Reports["status"], { containerd }: VerboseConfig): readonly RuntimeHandler[] {
  const reported = new Map(status.handlers.map(({ name, features }) => [name, features]));
  const names = new Set(["", ...reported.keys(), ...Object.keys(containerd?.runtimes ?? {})]);
  return [...names].sort().map((name) => ({
    name,
    recursiveReadOnly: reported.get(name)?.recursiveReadOnly === true,
    userNamespaces: reported.get(name)?.userNamespaces === true,
  }));
}

function driverOf(reported: number | undefined, { containerd }: VerboseConfig): CgroupDriver | undefined {
  if (reported !== undefined) return reported === cgroupDrivers.systemd ? "systemd" : "cgroupfs";
  if (containerd === undefined) return undefined;
  const options = containerd.runtimes?.[containerd.defaultRuntimeName ?? ""]?.options;
  return options?.SystemdCgroup === true ? "systemd" : "cgroupfs";
}

function kernelFacts(): KernelFacts {
  const appArmor = "/sys/module/apparmor/parameters/enabled";
  return {
    appArmor: existsSync(appArmor) && readFileSync(appArmor, "utf8").startsWith("Y"),
    seLinux: existsSync("/sys/fs/selinux/enforce"),
    cgroupV2: existsSync("/sys/fs/cgroup/cgroup.controllers"),
  };
}
