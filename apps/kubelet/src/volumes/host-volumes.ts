// Volumes that are a path of the node: hostPath, and claims that are bound to a local, hostPath or local-path volume.
import { chmod, mkdir, stat, writeFile } from "node:fs/promises";
import {
  isLocalPathVolume,
  type HostPathVolumeSource,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type Volume,
} from "@triarch/apimachinery";
import { confinedNames } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { matchesNodeSelector } from "@triarch/scheduling";
import { ConfigError } from "../containers/config-source.ts";

export interface ClaimedPath {
  readonly path: string;
  /** As in Kubernetes, fsGroup does not apply to hostPath volumes. */
  readonly takesFsGroup: boolean;
}

export interface ClaimContext {
  readonly client: Pick<KubeClient, "get">;
  readonly node: Node;
  readonly localPathRoot: string;
}

/** Finds, and if necessary creates, the directory behind a claim or an ephemeral volume. @throws ConfigError */
export async function prepareClaim(context: ClaimContext, pod: Pod, podVolume: Volume): Promise<ClaimedPath> {
  const volume = await boundVolume(context.client, pod, podVolume);
  const { name = "" } = volume.metadata ?? {};
  const { hostPath, local, nodeAffinity, volumeMode, mountOptions = [] } = volume.spec ?? {};
  const { name: nodeName = "", labels = {} } = context.node.metadata ?? {};
  if (!matchesNodeSelector(nodeAffinity?.required, { name: nodeName, labels })) {
    throw new ConfigError(`the node affinity of PersistentVolume "${name}" does not match this node`);
  }
  if (volumeMode === "Block" || mountOptions.length > 0) {
    throw new ConfigError(`PersistentVolume "${name}": volumeMode Block and mountOptions are not supported`);
  }
  if (isLocalPathVolume(volume)) {
    // Found by name, so that the data directory can move.
    const path = confinedNames(context.localPathRoot, name);
    const isNew = (await mkdir(path, { recursive: true })) !== undefined;
    if (isNew) await chmod(path, 0o777);
    // Once for each pod: a restart of the node must not change the modes that a database has set.
    return { path, takesFsGroup: isNew || !hasRun(pod) };
  }
  const source = hostPath ?? (local && { path: local.path, type: "Directory" });
  if (source === undefined) {
    throw new ConfigError(`PersistentVolume "${name}" is of an unsupported kind; use local, hostPath or local-path`);
  }
  await prepareHostPath(source);
  return { path: source.path, takesFsGroup: hostPath === undefined };
}

function hasRun({ status }: Pod): boolean {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return statuses.some(({ containerID, lastState }) => (containerID ?? lastState?.terminated) !== undefined);
}

async function boundVolume(client: ClaimContext["client"], pod: Pod, volume: Volume): Promise<PersistentVolume> {
  const { namespace = "", name: podName, uid } = pod.metadata ?? {};
  const name = volume.persistentVolumeClaim?.claimName ?? `${podName}-${volume.name}`;
  const claim = await client.get<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims, { namespace, name });
  const isOwned = claim.metadata?.ownerReferences?.some((owner) => owner.uid === uid && owner.controller === true);
  if (volume.ephemeral !== undefined && isOwned !== true) {
    throw new ConfigError(`PVC ${namespace}/${name} was not created for pod ${namespace}/${podName}`);
  }
  const volumeName = claim.spec?.volumeName ?? "";
  if (claim.status?.phase !== "Bound" || volumeName === "") throw new ConfigError(`PVC ${name} is not bound`);
  const bound = await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name: volumeName });
  if (bound.spec?.claimRef?.uid !== claim.metadata?.uid) {
    throw new ConfigError(`PersistentVolume "${volumeName}" is bound to another claim`);
  }
  return bound;
}

/** @throws ConfigError if the path is not of the required type */
export async function prepareHostPath({ path, type = "" }: HostPathVolumeSource): Promise<void> {
  const existing = await stat(path).catch(() => undefined);
  if (existing === undefined && (type === "" || type === "DirectoryOrCreate")) {
    await mkdir(path, { recursive: true, mode: 0o755 });
    return;
  }
  if (existing === undefined && type === "FileOrCreate") return writeFile(path, "", { flag: "a", mode: 0o644 });
  const fits =
    type === "" ||
    (type.startsWith("Directory") && existing?.isDirectory()) ||
    (type.startsWith("File") && existing?.isFile()) ||
    (type === "Socket" && existing?.isSocket()) ||
    (type === "CharDevice" && existing?.isCharacterDevice()) ||
    (type === "BlockDevice" && existing?.isBlockDevice());
  if (fits !== true) throw new ConfigError(`hostPath type check failed: ${path} is not a ${type}`);
}
