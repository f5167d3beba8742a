// The bind mounts of one container: its volumes, /etc/hosts, /etc/resolv.conf and the termination message file.
import { dirname, join, relative } from "node:path";
import type { Container, Pod, VolumeMount } from "@triarch/apimachinery";
import { lookupTable, confinedPath, decodeText } from "@triarch/base";
import type { Device, Mount } from "@triarch/cri";
import { mountOf } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../containers/config-source.ts";
import { expand } from "../containers/expansion.ts";
import { requireResponse } from "./existence.ts";
import { messageFile } from "./termination-message.ts";
import { uidOf } from "../model/pod-containers.ts";
import { directRunner, HungPathError, type PathRunner } from "./isolation/isolated-files.ts";
import { hostsFile, nodeResolvConf, resolvConf, type ClusterDns } from "./network-files.ts";
import type { NodeDirectories } from "./node-directories.ts";
import { isProjected } from "./projected-files.ts";
import { bindSubPath, removeSubPaths } from "./sub-paths.ts";
import type { VolumePath } from "./volume-plugin.ts";

export interface MountInput {
  readonly directories: NodeDirectories;
  readonly dns: ClusterDns;
  readonly pod: Pod;
  readonly container: Container;
  readonly attempt: number;
  readonly podIps: readonly string[];
  readonly env: ReadonlyMap<string, string>;
  readonly volumes: ReadonlyMap<string, VolumePath>;
  readonly isolatedFiles: PathRunner;
  readonly signal?: AbortSignal;
  /** Whether the runtime can make submounts read-only. */
  readonly recursiveReadOnly: boolean;
  /** Whether the runtime confines containers with SELinux. */
  readonly seLinux?: boolean;
  readonly warnOfDns?: (message: string) => void;
}

/** Runs work on a path of one volume. @throws ConfigError naming the volume if the path does not respond */
type VolumeRunner = <T>(path: string, work: (platform: Platform) => Promise<T>) => Promise<T>;

/** A mount, and how the kubelet may touch its source. */
interface PreparedMount {
  readonly mount: Mount;
  readonly run: VolumeRunner;
}

const propagations: Readonly<Record<string, Mount["propagation"]>> = lookupTable({
  Bidirectional: "rshared",
  HostToContainer: "rslave",
});

/** Creates what the mounts need. No earlier run of the container may still be running. @throws ConfigError */
export async function containerMounts(platform: Platform, input: MountInput): Promise<readonly Mount[]> {
  const { directories, pod, container } = input;
  const subPaths = directories.disk(uidOf(pod), "subpaths", container.name);
  await removeSubPaths(platform, subPaths);
  const mounts: PreparedMount[] = [];
  for (const [index, mount] of (container.volumeMounts ?? []).entries()) {
    mounts.push(await volumeMount(platform, input, mount, join(subPaths, String(index))));
  }
  const taken = new Set(mounts.map(({ mount }) => mount.containerPath));
  for (const mount of await ownFiles(platform, input))
    if (!taken.has(mount.containerPath)) mounts.push({ mount, run: (_path, work) => work(platform) });
  await createNestedMountPoints(platform, input, mounts);
  return mounts.map(({ mount }) => mount);
}

/** The container's block volumes. @throws ConfigError */
export function containerDevices(container: Container, volumes: ReadonlyMap<string, VolumePath>): readonly Device[] {
  return (container.volumeDevices ?? []).map(({ name, devicePath }) => {
    const volume = volumes.get(name);
    if (volume?.isDevice !== true) throw new ConfigError(`volume "${name}" must be a claim with volumeMode Block`);
    return { hostPath: volume.path, containerPath: join("/", devicePath), permissions: volume.readOnly ? "r" : "rwm" };
  });
}

async function volumeMount(
  platform: Platform,
  input: MountInput,
  mount: VolumeMount,
  subPathTarget: string,
): Promise<PreparedMount> {
  const volume = input.volumes.get(mount.name);
  if (volume === undefined) throw new ConfigError(`volume "${mount.name}" is mounted but not declared`);
  if (volume.isDevice === true) throw new ConfigError(`volume "${mount.name}" is a block device; use volumeDevices`);
  const recursive = mount.recursiveReadOnly ?? "Disabled";
  if (recursive === "Enabled" && !input.recursiveReadOnly) {
    throw new ConfigError(
      `volume "${mount.name}": recursiveReadOnly: Enabled needs a newer runtime, such as Docker 25 or containerd 2`,
    );
  }
  const subPath = subPathOf(mount, input.env);
  const run = runnerOf(platform, input, mount.name);
  // A runtime that waits for a mount's source can hold locks that other pods need.
  if (!input.directories.holdsPodFiles(volume.path)) await run(volume.path, (on) => requireResponse(on, volume));
  if (subPath !== "")
    await run(join(volume.path, subPath), (on) => bindSubPath(on, volume.path, subPath, subPathTarget));
  const hostPath = subPath === "" ? volume.path : subPathTarget;
  const propagation = propagations[mount.mountPropagation ?? ""];
  if (propagation !== undefined) await run(hostPath, (on) => requirePropagation(on, mount, hostPath));
  const prepared = {
    hostPath,
    containerPath: join("/", mount.mountPath, "."),
    readOnly: mount.readOnly === true || volume.readOnly,
    recursiveReadOnly: recursive !== "Disabled" && input.recursiveReadOnly,
    ...(propagation === undefined ? {} : { propagation }),
    ...(input.seLinux === true && volume.relabel === true ? { relabel: true } : {}),
  };
  return { mount: prepared, run };
}

/** Only the kubelet writes a projected volume. In any other, a link or a mount can lead to a file system that hangs. */
function runnerOf(platform: Platform, { pod, isolatedFiles, signal }: MountInput, name: string): VolumeRunner {
  const isOwn = pod.spec?.volumes?.some((volume) => volume.name === name && isProjected(volume)) === true;
  const runner = isOwn ? directRunner(platform) : isolatedFiles;
  return (path, work) =>
    runner.run({ path, namespace: pod.metadata?.namespace, signal }, work).catch((cause: unknown) => {
      throw cause instanceof HungPathError ? new ConfigError(`volume "${name}": ${cause.message}`, { cause }) : cause;
    });
}

async function requirePropagation(
  platform: Platform,
  { name, mountPropagation }: VolumeMount,
  hostPath: string,
): Promise<void> {
  const { path, propagation = "shared" } = (await mountOf(hostPath, { platform })) ?? {};
  if (propagation === "shared" || (propagation === "slave" && mountPropagation === "HostToContainer")) return;
  throw new ConfigError(
    `volume "${name}" has mountPropagation ${mountPropagation}, but ${path} is not a shared mount on this node; ` +
      `run "mount --make-rshared ${path}" there, or use mountPropagation None`,
  );
}

function subPathOf({ subPath = "", subPathExpr = "" }: VolumeMount, env: ReadonlyMap<string, string>): string {
  if (subPathExpr === "") return subPath;
  return expand(subPathExpr, {
    get: (name) => {
      const value = env.get(name) ?? "";
      if (value === "") throw new ConfigError(`subPathExpr "${subPathExpr}": missing value for ${name}`);
      return value;
    },
  });
}

async function ownFiles(
  platform: Platform,
  { directories, dns, pod, container, attempt, podIps, seLinux, warnOfDns }: MountInput,
): Promise<Mount[]> {
  const uid = uidOf(pod);
  const nodeFile = (path: string): Promise<string> => platform.files.readFile(path).then(decodeText, () => "");
  const hosts = hostsFile(pod, podIps, dns.domain, await nodeFile("/etc/hosts"));
  const resolver = resolvConf(pod, dns, await nodeResolvConf(dns, nodeFile), warnOfDns);
  const { terminationMessagePath = "/dev/termination-log", name, securityContext } = container;
  const file = async (hostPath: string, containerPath: string, content: string, mode: number): Promise<Mount> => {
    await platform.files.mkdir(dirname(hostPath), { recursive: true });
    await platform.files.writeFile(hostPath, content);
    await platform.files.chmod(hostPath, mode);
    const readOnly = securityContext?.readOnlyRootFilesystem === true && containerPath.startsWith("/etc/");
    return {
      hostPath,
      containerPath: join("/", containerPath),
      readOnly,
      ...(seLinux === true ? { relabel: true } : {}),
    };
  };
  await platform.files.rm(messageFile(directories, uid, { name, attempt: attempt - 2 }), { force: true });
  return Promise.all([
    file(directories.disk(uid, "etc", name, "hosts"), "/etc/hosts", hosts, 0o644),
    file(directories.disk(uid, "etc", name, "resolv.conf"), "/etc/resolv.conf", resolver, 0o644),
    file(messageFile(directories, uid, { name, attempt }), terminationMessagePath, "", 0o666),
  ]);
}

/** The runtime cannot create a mount point inside a read-only volume. */
async function createNestedMountPoints(
  platform: Platform,
  { pod, volumes }: MountInput,
  mounts: readonly PreparedMount[],
): Promise<void> {
  const projected = new Set((pod.spec?.volumes ?? []).filter(isProjected).map(({ name }) => volumes.get(name)?.path));
  for (const { mount: outer } of mounts.filter(({ mount }) => projected.has(mount.hostPath))) {
    for (const { mount: inner, run } of mounts) {
      if (!inner.containerPath.startsWith(`${outer.containerPath}/`)) continue;
      const isDirectory = await run(inner.hostPath, async ({ files }) =>
        (await files.stat(inner.hostPath)).isDirectory(),
      );
      const point = confinedPath(outer.hostPath, relative(outer.containerPath, inner.containerPath));
      await platform.files.mkdir(isDirectory ? point : dirname(point), { recursive: true });
      if (!isDirectory) await platform.files.writeFile(point, "", { flag: "a" });
    }
  }
}
