// Finds the PersistentVolume behind a pod's volume, and checks that this pod may use it here.
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod, Volume } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { matchesNodeSelector } from "@triarch/scheduling";
import { ConfigError } from "../containers/config-source.ts";
import { allContainers } from "../model/pod-containers.ts";

export interface BoundClaim {
  readonly claim: PersistentVolumeClaim;
  readonly persistentVolume: PersistentVolume;
}

/** @throws ConfigError unless the claim is the pod's, is bound, and its volume can be reached from the node */
export async function readBoundClaim(
  { client, node }: { readonly client: Pick<KubeClient, "get">; readonly node: Node },
  { pod, volume, claimName: name }: { readonly pod: Pod; readonly volume: Volume; readonly claimName: string },
): Promise<BoundClaim> {
  const { namespace = "", name: podName, uid } = pod.metadata ?? {};
  const claim = await client.get<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims, { namespace, name });
  const isOwned = claim.metadata?.ownerReferences?.some((owner) => owner.uid === uid && owner.controller === true);
  if (volume.ephemeral !== undefined && isOwned !== true) {
    throw new ConfigError(`PVC ${namespace}/${name} was not created for pod ${namespace}/${podName}`);
  }
  const volumeName = claim.spec?.volumeName ?? "";
  if (claim.status?.phase !== "Bound" || volumeName === "") throw new ConfigError(`PVC ${name} is not bound`);
  const persistentVolume = await client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name: volumeName });
  if (persistentVolume.spec?.claimRef?.uid !== claim.metadata?.uid) {
    throw new ConfigError(`PersistentVolume "${volumeName}" is bound to another claim`);
  }
  const { name: nodeName = "", labels = {} } = node.metadata ?? {};
  if (!matchesNodeSelector(persistentVolume.spec?.nodeAffinity?.required, { name: nodeName, labels })) {
    throw new ConfigError(`the node affinity of PersistentVolume "${volumeName}" does not match this node`);
  }
  requireMode(pod, volume, persistentVolume.spec?.volumeMode ?? "Filesystem");
  return { claim, persistentVolume };
}

/** The container fields in which a pod names a volume. */
export function usesOf(pod: Pod, volume: Volume): readonly ("volumeMounts" | "volumeDevices")[] {
  return (["volumeMounts", "volumeDevices"] as const).filter((field) =>
    allContainers(pod).some(({ container }) => container[field]?.some(({ name }) => name === volume.name)),
  );
}

function requireMode(pod: Pod, volume: Volume, volumeMode: string): void {
  const wrongField = volumeMode === "Block" ? "volumeMounts" : "volumeDevices";
  if (usesOf(pod, volume).includes(wrongField)) {
    throw new ConfigError(`volume ${volume.name} has volumeMode ${volumeMode}, but is specified in ${wrongField}`);
  }
}
