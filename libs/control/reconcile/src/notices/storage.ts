// Claims and volumes that wait for an object or a driver.
import {
  compareQuantities,
  localPathNode,
  parseQuantity,
  storageClassOf,
  volumeAnnotation,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { patienceMs, type Notice, type Surroundings } from "./notice.ts";

export function* claimNotices(claim: PersistentVolumeClaim, cluster: Surroundings): Generator<Notice> {
  const { spec = {}, status = {} } = claim;
  const afterMs = patienceMs.response;
  const className = storageClassOf(claim);
  if (status.phase === "Bound") {
    const wanted = parseQuantity(spec.resources?.requests?.["storage"] ?? "0");
    const isGrowing = compareQuantities(wanted, parseQuantity(status.capacity?.["storage"] ?? "0")) > 0;
    if (!isGrowing || (status.conditions ?? []).length > 0) return;
    const message =
      "Nothing has begun to expand the volume: check that its CSI driver runs a resizer. Apart from local-path volumes, others cannot be expanded";
    yield { reason: "ExternalExpanding", message, afterMs };
  } else if (spec.volumeName) {
    const message = cluster.has("persistentvolumes", spec.volumeName)
      ? `The claim cannot bind to the PersistentVolume ${spec.volumeName}: compare their class, size and modes. ` +
        "If the volume's spec.claimRef names a former claim, remove its uid"
      : `The PersistentVolume ${spec.volumeName} does not exist: create it. For an empty volume, create the claim ` +
        "again without spec.volumeName and its pv.kubernetes.io annotations";
    yield { reason: "WaitingForVolume", message, afterMs };
  } else if (className !== "" && !cluster.has("storageclasses.storage.k8s.io", className)) {
    const message = `The StorageClass ${className} does not exist: create it, or create the claim again with one that \`kubectl get storageclass\` lists`;
    yield { reason: "StorageClassNotFound", message, afterMs };
  }
}

export function* volumeNotices(volume: PersistentVolume): Generator<Notice> {
  if (volume.status?.phase !== "Released" || volume.spec?.persistentVolumeReclaimPolicy !== "Delete") return;
  const node = localPathNode(volume);
  const provisioner = volumeAnnotation(volume, "provisionedBy") ?? volume.spec.csi?.driver;
  const message =
    node === undefined
      ? `The provisioner ${provisioner} has not deleted the volume: start it, or remove the data and delete the volume manually`
      : `The node ${node} has not removed the volume's data: start the node, or see its kubelet's log`;
  yield { reason: "WaitingForDeleter", message, afterMs: patienceMs.response };
}
