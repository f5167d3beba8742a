// The node's part in the expansion of a claim. A driver's resizer first grows the PersistentVolume, and then marks the
// claim `NodeResizePending` if the file system must grow too. Pure.
import {
  compareQuantities,
  parseQuantity,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimStatus,
} from "@triarch/apimachinery";

/**
 * `expand`: this node calls the driver and updates the claim. `follow`: another node has completed the claim, and this one
 * only calls the driver. `wait`: the resizer has not decided yet.
 */
export type ExpansionStep = "expand" | "follow" | "wait" | "nothing";

const notRequiredAnnotation = "volume.kubernetes.io/node-expansion-not-required";
const resizeConditions = ["Resizing", "FileSystemResizePending", "ControllerResizeError", "NodeResizeError"];

/** @param hasGrown the PersistentVolume has grown since this node mounted it */
export function planExpansion(claim: PersistentVolumeClaim, volumeSize: string, hasGrown: boolean): ExpansionStep {
  const { capacity, conditions = [], allocatedResourceStatuses } = claim.status ?? {};
  const state = allocatedResourceStatuses?.["storage"];
  const isBelow = (size = "0"): boolean =>
    compareQuantities(parseQuantity(capacity?.["storage"] ?? "0"), parseQuantity(size)) < 0;
  if (state === "NodeResizePending" || state === "NodeResizeInProgress") return isBelow(volumeSize) ? "expand" : "wait";
  // The user may lower the request, and the resizer then starts over.
  if (state === "NodeResizeInfeasible") return "wait";
  if (isBelow(volumeSize)) {
    // An older resizer sets only the condition.
    if (state === undefined && conditions.some(({ type }) => type === "FileSystemResizePending")) return "expand";
    return isBelow(claim.spec?.resources?.requests?.["storage"]) ? "wait" : "nothing";
  }
  const isShared = claim.spec?.accessModes?.includes("ReadWriteMany") === true;
  const isRequired = claim.metadata?.annotations?.[notRequiredAnnotation] === undefined;
  return hasGrown && isShared && isRequired ? "follow" : "nothing";
}

/** Whether the user has lowered the request since the PersistentVolume grew. */
export function isWithdrawn({ spec }: PersistentVolumeClaim, volumeSize: string): boolean {
  return (
    compareQuantities(parseQuantity(spec?.resources?.requests?.["storage"] ?? volumeSize), parseQuantity(volumeSize)) <
    0
  );
}

export function inProgressStatus({ status }: PersistentVolumeClaim): PersistentVolumeClaimStatus {
  const allocatedResourceStatuses = { ...status?.allocatedResourceStatuses, storage: "NodeResizeInProgress" };
  return { ...status, allocatedResourceStatuses };
}

export function expandedStatus({ status }: PersistentVolumeClaim, size: string): PersistentVolumeClaimStatus {
  const { storage: _storage, ...allocatedResourceStatuses } = status?.allocatedResourceStatuses ?? {};
  return {
    ...status,
    allocatedResourceStatuses,
    capacity: { ...status?.capacity, storage: size },
    conditions: (status?.conditions ?? []).filter(({ type }) => !resizeConditions.includes(type)),
  };
}

export function failedStatus(
  { status }: PersistentVolumeClaim,
  failure: { readonly message: string; readonly isInfeasible: boolean; readonly time: string },
): PersistentVolumeClaimStatus {
  const type = "NodeResizeError";
  const { conditions = [], allocatedResourceStatuses: states } = status ?? {};
  const lastTransitionTime =
    conditions.find((condition) => condition.type === type)?.lastTransitionTime ?? failure.time;
  return {
    ...status,
    allocatedResourceStatuses: { ...states, ...(failure.isInfeasible && { storage: "NodeResizeInfeasible" }) },
    conditions: [
      ...conditions.filter((condition) => condition.type !== type),
      { type, status: "True", lastTransitionTime, message: failure.message },
    ],
  };
}
