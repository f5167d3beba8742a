// What a node may list of PersistentVolumes. It follows all of them, for its fence and for the volumes that it has to
// reclaim, but their attributes, mount options and annotations can contain credentials. It gets a whole one by name.
import { type JsonObject, objectAt, volumeAnnotations } from "@triarch/apimachinery";
import { pick } from "./pod-projection.ts";

const kubernetesAnnotations: readonly string[] = Object.values(volumeAnnotations);
const metadataFields = [
  "name",
  "uid",
  "resourceVersion",
  "creationTimestamp",
  "deletionTimestamp",
  "labels",
  "finalizers",
];
const specFields = [
  ...["accessModes", "capacity", "claimRef", "nodeAffinity", "persistentVolumeReclaimPolicy", "storageClassName"],
  ...["volumeMode", "local", "hostPath"],
];

/** An allow list, so that a field that Kubernetes adds stays hidden. */
export function volumeOutline(volume: JsonObject): JsonObject {
  const [metadata, spec] = [objectAt(volume, "metadata") ?? {}, objectAt(volume, "spec") ?? {}];
  const annotations = Object.entries(objectAt(metadata, "annotations") ?? {}).filter(
    ([key]) => key.startsWith("triarch.dev/") || kubernetesAnnotations.includes(key),
  );
  const csi = objectAt(spec, "csi");
  return {
    ...pick(volume, ["kind", "apiVersion"]),
    metadata: {
      ...pick(metadata, metadataFields),
      ...(annotations.length > 0 && { annotations: Object.fromEntries(annotations) }),
    },
    spec: {
      ...pick(spec, specFields),
      ...(csi && { csi: pick(csi, ["driver", "fsType", "readOnly", "nodeExpandSecretRef"]) }),
      ...(objectAt(spec, "nfs") && { nfs: {} }),
    },
    status: pick(objectAt(volume, "status"), ["phase", "lastPhaseTransitionTime"]),
  };
}
