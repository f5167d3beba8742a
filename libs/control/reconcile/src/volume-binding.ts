// Binds claims to volumes and releases volumes. A binding is two pointers, written volume first: the volume's
// resourceVersion decides between competing claims, and a half-written binding is completed by the next plan.
import {
  isReservedFor,
  storageClassOf,
  volumeAnnotation,
  volumeAnnotations,
  volumeMismatch,
  defaultStorageAnnotations,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from "@triarch/apimachinery";
import type { Owned } from "./objects.ts";
import { bestVolume, claimReference } from "./volume-matching.ts";
import { byCreation, compact, nameOf, uidOf, type PlannedEvent } from "./workload.ts";

/** The desired objects; they may equal the stored ones. */
export interface BindingPlan {
  readonly volume?: PersistentVolume;
  readonly claim?: PersistentVolumeClaim;
  readonly event?: PlannedEvent;
}

/** @param volumes the volume that the claim names, or else the candidates for it */
export function planClaim(
  claim: PersistentVolumeClaim,
  volumes: readonly PersistentVolume[],
  classes: readonly StorageClass[],
): BindingPlan {
  const name = claim.spec?.volumeName ?? "";
  const volume = volumes.find((candidate) => nameOf(candidate) === name);
  const free = volume?.spec?.claimRef === undefined;
  if (volumeAnnotation(claim, "bindCompleted") !== undefined) {
    if (volume === undefined)
      return lost(claim, "ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!");
    if (free || isReservedFor(volume, claim)) return bind(volume, claim);
    return lost(claim, "ClaimMisbound", "Two claims are bound to the same volume, this one is bound incorrectly");
  }
  if (name === "") return findVolume(claim, volumes, classes);
  if (volume === undefined) return {};
  if (isReservedFor(volume, claim)) return bind(volume, claim);
  if (!free) return report("Warning", "FailedBinding", `volume "${name}" already bound to a different claim.`);
  const mismatch = volumeMismatch(volume, claim);
  return mismatch === undefined
    ? bind(volume, claim)
    : report("Warning", "VolumeMismatch", `Cannot bind to requested volume "${name}": ${mismatch}`);
}

/** @param claim the claim with the name in the volume's `claimRef`. Its absence must be confirmed past the cache. */
export function planVolume(volume: PersistentVolume, claim: PersistentVolumeClaim | undefined): BindingPlan {
  const { claimRef, ...spec } = volume.spec ?? {};
  if (!claimRef?.uid) return { volume: inPhase(volume, "Available") };
  if (claim === undefined || uidOf(claim) !== claimRef.uid) return release(volume);
  if (!claim.spec?.volumeName) return {};
  if (claim.spec.volumeName === nameOf(volume)) return { volume: inPhase(volume, "Bound") };
  // The claim was bound to another volume.
  if (volumeAnnotation(volume, "provisionedBy") !== undefined && spec.persistentVolumeReclaimPolicy === "Delete")
    return release(volume);
  const { [volumeAnnotations.boundByController]: automatic, ...annotations } = volume.metadata?.annotations ?? {};
  const unbound = automatic === undefined ? { ...spec, claimRef: { ...claimRef, uid: "" } } : spec;
  return { volume: inPhase({ ...volume, metadata: { ...volume.metadata, annotations }, spec: unbound }, "Available") };
}

function findVolume(
  claim: PersistentVolumeClaim,
  volumes: readonly PersistentVolume[],
  classes: readonly StorageClass[],
): BindingPlan {
  const className = storageClassOf(claim);
  const storageClass = classes.find((candidate) => nameOf(candidate) === className);
  const delayed = storageClass?.volumeBindingMode === "WaitForFirstConsumer";
  const volume = bestVolume(claim, volumes, delayed);
  if (volume !== undefined) return bind(volume, claim);
  if (className === "") {
    const byDefault = classes.filter(isDefaultClass).sort(byCreation).at(-1);
    return byDefault !== undefined && claim.spec?.storageClassName === undefined
      ? { claim: { ...claim, spec: { ...claim.spec, storageClassName: nameOf(byDefault) } } }
      : report("Normal", "FailedBinding", "no persistent volumes available for this claim and no storage class is set");
  }
  if (storageClass === undefined)
    return report("Warning", "ProvisioningFailed", `storageclass.storage.k8s.io "${className}" not found`);
  if (delayed && volumeAnnotation(claim, "selectedNode") === undefined)
    return report("Normal", "WaitForFirstConsumer", "waiting for first consumer to be created before binding");
  return requestProvisioning(claim, storageClass.provisioner);
}

function requestProvisioning(claim: PersistentVolumeClaim, provisioner: string): BindingPlan {
  if (provisioner.startsWith("kubernetes.io/"))
    return report("Warning", "ProvisioningFailed", `no volume plugin matched name: ${provisioner}`);
  const message =
    `Waiting for a volume to be created either by the external provisioner '${provisioner}' or manually by the system ` +
    "administrator. If volume creation is delayed, please verify that the provisioner is running and correctly registered.";
  return {
    ...report("Normal", "ExternalProvisioning", message),
    claim: annotate(annotate(claim, "provisioner", provisioner), "betaProvisioner", provisioner),
  };
}

function bind(volume: PersistentVolume, claim: PersistentVolumeClaim): BindingPlan {
  const { claimRef, accessModes, capacity, volumeAttributesClassName } = volume.spec ?? {};
  const boundVolume = {
    ...(claimRef === undefined ? annotate(volume, "boundByController") : volume),
    spec: { ...volume.spec, claimRef: claimRef?.uid ? claimRef : claimReference(claim) },
  };
  const boundClaim: PersistentVolumeClaim = {
    ...annotate(claim.spec?.volumeName ? claim : annotate(claim, "boundByController"), "bindCompleted"),
    spec: { ...claim.spec, volumeName: nameOf(volume) },
    // Once bound, the capacity belongs to the resizer.
    status:
      claim.status?.phase === "Bound"
        ? claim.status
        : compact({
            ...claim.status,
            phase: "Bound",
            accessModes,
            capacity,
            currentVolumeAttributesClassName: volumeAttributesClassName,
          }),
  };
  return { volume: inPhase(boundVolume, "Bound"), claim: boundClaim };
}

/** A provisioner deletes its own released volumes. Nothing can reclaim any other volume, which is reported as Failed. */
function release(volume: PersistentVolume): BindingPlan {
  if (volume.status?.phase === "Failed") return {};
  const { persistentVolumeReclaimPolicy: policy = "Retain", csi } = volume.spec ?? {};
  const hasDeleter = csi !== undefined || volumeAnnotation(volume, "provisionedBy") !== undefined;
  if (policy === "Retain" || (policy === "Delete" && hasDeleter)) return { volume: inPhase(volume, "Released") };
  const message = `no plugin implements reclaim policy ${policy} for this volume; remove its data and delete it manually`;
  return {
    ...report("Warning", `VolumeFailed${policy}`, message),
    volume: { ...volume, status: { phase: "Failed", message } },
  };
}

function lost(claim: PersistentVolumeClaim, reason: string, message: string): BindingPlan {
  return claim.status?.phase === "Lost"
    ? {}
    : { ...report("Warning", reason, message), claim: { ...claim, status: { phase: "Lost" } } };
}

function inPhase(volume: PersistentVolume, phase: string): PersistentVolume {
  return volume.status?.phase === phase ? volume : { ...volume, status: { phase } };
}

function isDefaultClass({ metadata }: StorageClass): boolean {
  return defaultStorageAnnotations.some((key) => metadata?.annotations?.[key] === "true");
}

function annotate<T extends Owned>(object: T, name: keyof typeof volumeAnnotations, value = "yes"): T {
  const annotations = { ...object.metadata?.annotations, [volumeAnnotations[name]]: value };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

function report(type: PlannedEvent["type"], reason: string, message: string): BindingPlan {
  return { event: { type, reason, message } };
}
