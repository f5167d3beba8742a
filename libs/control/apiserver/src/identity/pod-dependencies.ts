// The API objects that a kubelet needs in order to run a pod.
import type { Container, Pod, Volume } from "@triarch/apimachinery";

type Reference = readonly [resource: string, name: string | undefined];

/** Lists them as `RESOURCE/NAME`, all in the pod's namespace. Mirror pods have none, because a node creates them itself. */
export function podDependencies({ metadata, spec, status }: Pod): ReadonlySet<string> {
  if (spec === undefined || metadata?.annotations?.["kubernetes.io/config.mirror"] !== undefined) return new Set();
  const containers = [spec.containers, spec.initContainers, spec.ephemeralContainers].flatMap((list) => list ?? []);
  const claims = [...(spec.resourceClaims ?? []), ...(status?.resourceClaimStatuses ?? [])];
  const references: readonly Reference[] = [
    ["serviceaccounts", spec.serviceAccountName],
    ...(spec.imagePullSecrets ?? []).map(({ name }): Reference => ["secrets", name]),
    ...claims.map((claim): Reference => ["resourceclaims", claim.resourceClaimName]),
    ["resourceclaims", status?.extendedResourceClaimStatus?.resourceClaimName],
    ...containers.flatMap(environmentReferences),
    ...(spec.volumes ?? []).flatMap((volume) => volumeReferences(volume, metadata?.name ?? "")),
  ];
  return new Set(references.filter(([, name]) => name !== undefined).map((reference) => reference.join("/")));
}

function environmentReferences({ env = [], envFrom = [] }: Pick<Container, "env" | "envFrom">): Reference[] {
  return [
    ...env.flatMap(({ valueFrom }): Reference[] => [
      ["secrets", valueFrom?.secretKeyRef?.name],
      ["configmaps", valueFrom?.configMapKeyRef?.name],
    ]),
    ...envFrom.flatMap(({ secretRef, configMapRef }): Reference[] => [
      ["secrets", secretRef?.name],
      ["configmaps", configMapRef?.name],
    ]),
  ];
}

function volumeReferences(volume: Volume, podName: string): Reference[] {
  const drivers = [
    volume.cephfs,
    volume.cinder,
    volume.flexVolume,
    volume.iscsi,
    volume.rbd,
    volume.scaleIO,
    volume.storageos,
  ];
  return [
    ["secrets", volume.secret?.secretName],
    ["secrets", volume.azureFile?.secretName],
    ["secrets", volume.csi?.nodePublishSecretRef?.name],
    ...drivers.map((driver): Reference => ["secrets", driver?.secretRef?.name]),
    ["configmaps", volume.configMap?.name],
    ["persistentvolumeclaims", volume.persistentVolumeClaim?.claimName],
    ["persistentvolumeclaims", volume.ephemeral === undefined ? undefined : `${podName}-${volume.name}`],
    ...(volume.projected?.sources ?? []).flatMap(({ secret, configMap }): Reference[] => [
      ["secrets", secret?.name],
      ["configmaps", configMap?.name],
    ]),
  ];
}
