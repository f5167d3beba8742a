// The bind mounts of one container: its volumes, /etc/hosts, /etc/resolv.conf and the termination message file.
import { chmod, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import type { Container, Pod, VolumeMount } from "@triarch/apimachinery";
import { confinedPath, decodeText } from "@triarch/base";
import type { Mount } from "@triarch/cri";
import { bindMount, removeMountedTree } from "@triarch/machine";
import { ConfigError } from "../containers/config-source.ts";
import { expand } from "../containers/expansion.ts";
import { messageFile } from "./termination-message.ts";
import { uidOf } from "../model/pod-containers.ts";
import { hostsFile, resolvConf, type ClusterDns } from "./network-files.ts";
import type { NodeDirectories } from "./node-directories.ts";
import { pinInside } from "./pinned-path.ts";
import type { VolumePath } from "./pod-volumes.ts";
import { isProjected } from "./projected-files.ts";

export interface MountInput {
  readonly directories: NodeDirectories;
  readonly dns: ClusterDns;
  readonly pod: Pod;
  readonly container: Container;
  readonly attempt: number;
  readonly podIps: readonly string[];
  readonly env: ReadonlyMap<string, string>;
  readonly volumes: ReadonlyMap<string, VolumePath>;
  /** Whether the runtime can make submounts read-only. */
  readonly recursiveReadOnly: boolean;
}

const propagations: Readonly<Record<string, Mount["propagation"]>> = {
  Bidirectional: "rshared",
  HostToContainer: "rslave",
};

/** Creates what the mounts need. No earlier run of the container may still be running. @throws ConfigError */
export async function containerMounts(input: MountInput): Promise<readonly Mount[]> {
  const { directories, pod, container } = input;
  const subPaths = directories.disk(uidOf(pod), "subpaths", container.name);
  await removeMountedTree(subPaths);
  const mounts: Mount[] = [];
  for (const [index, mount] of (container.volumeMounts ?? []).entries()) {
    mounts.push(await volumeMount(input, mount, join(subPaths, String(index))));
  }
  const taken = new Set(mounts.map(({ containerPath }) => containerPath));
  mounts.push(...(await ownFiles(input)).filter(({ containerPath }) => !taken.has(containerPath)));
  await createNestedMountPoints(input, mounts);
  return mounts;
}

async function volumeMount(input: MountInput, mount: VolumeMount, subPathTarget: string): Promise<Mount> {
  const volume = input.volumes.get(mount.name);
  if (volume === undefined) throw new ConfigError(`volume "${mount.name}" is mounted but not declared`);
  const recursive = mount.recursiveReadOnly ?? "Disabled";
  if (recursive === "Enabled" && !input.recursiveReadOnly) {
    throw new ConfigError(
      `volume "${mount.name}": recursiveReadOnly: Enabled needs a newer runtime, such as Docker 25 or containerd 2`,
    );
  }
  const subPath = subPathOf(mount, input.env);
  if (subPath !== "") await bindSubPath(volume.path, subPath, subPathTarget);
  const propagation = propagations[mount.mountPropagation ?? ""];
  return {
    hostPath: subPath === "" ? volume.path : subPathTarget,
    containerPath: join("/", mount.mountPath, "."),
    readOnly: mount.readOnly === true || volume.readOnly,
    recursiveReadOnly: recursive !== "Disabled" && input.recursiveReadOnly,
    ...(propagation === undefined ? {} : { propagation }),
  };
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

/** The runtime gets a path that no container can change: a bind mount of the file that was validated. */
async function bindSubPath(volume: string, subPath: string, target: string): Promise<void> {
  await using pinned = await pinInside(volume, subPath, true);
  await mkdir(pinned.stats.isDirectory() ? target : dirname(target), { recursive: true });
  if (!pinned.stats.isDirectory()) await writeFile(target, "");
  await bindMount(pinned.path, target);
}

async function ownFiles({ directories, dns, pod, container, attempt, podIps }: MountInput): Promise<Mount[]> {
  const uid = uidOf(pod);
  const nodeFile = (path: string): Promise<string> => readFile(path).then(decodeText, () => "");
  const hosts = hostsFile(pod, podIps, dns.domain, await nodeFile("/etc/hosts"));
  const resolver = resolvConf(pod, dns, await nodeFile(dns.resolvConf ?? "/etc/resolv.conf"));
  const { terminationMessagePath = "/dev/termination-log", name, securityContext } = container;
  const file = async (hostPath: string, containerPath: string, content: string, mode: number): Promise<Mount> => {
    await mkdir(dirname(hostPath), { recursive: true });
    await writeFile(hostPath, content);
    await chmod(hostPath, mode);
    const readOnly = securityContext?.readOnlyRootFilesystem === true && containerPath.startsWith("/etc/");
    return { hostPath, containerPath: join("/", containerPath), readOnly };
  };
  await rm(messageFile(directories, uid, { name, attempt: attempt - 2 }), { force: true });
  return Promise.all([
    file(directories.disk(uid, "etc", name, "hosts"), "/etc/hosts", hosts, 0o644),
    file(directories.disk(uid, "etc", name, "resolv.conf"), "/etc/resolv.conf", resolver, 0o644),
    file(messageFile(directories, uid, { name, attempt }), terminationMessagePath, "", 0o666),
  ]);
}

/** The runtime cannot create a mount point inside a read-only volume. */
async function createNestedMountPoints({ pod, volumes }: MountInput, mounts: readonly Mount[]): Promise<void> {
  const projected = new Set((pod.spec?.volumes ?? []).filter(isProjected).map(({ name }) => volumes.get(name)?.path));
  for (const outer of mounts.filter(({ hostPath }) => projected.has(hostPath))) {
    for (const inner of mounts.filter(({ containerPath }) => containerPath.startsWith(`${outer.containerPath}/`))) {
      await using source = await pinInside(inner.hostPath, "", false);
      const point = confinedPath(outer.hostPath, relative(outer.containerPath, inner.containerPath));
      await mkdir(source.stats.isDirectory() ? point : dirname(point), { recursive: true });
      if (!source.stats.isDirectory()) await writeFile(point, "", { flag: "a" });
    }
  }
}
