// VolumeBinding: bound claims must be reachable from the node, and each WaitForFirstConsumer claim needs a free volume
// there or a provisioner that can create one.
import {
  claimNameOf,
  compareQuantities,
  type CSIStorageCapacity,
  isChangingHands,
  isReservedFor,
  labelSelectorMatcher,
  parseQuantity,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type Quantity,
  type StorageClass,
  storageClassOf,
  type Volume,
  volumeAnnotation,
  volumeCapacity,
  volumeMismatch,
} from "@triarch/apimachinery";
import { type Cycle, type FilterPlugin, type Listers, type Rejection, unresolvable } from "../framework.ts";
import type { NodeState } from "../state/node-state.ts";
import { matchesNodeSelector } from "./node-affinity.ts";

/** What must be written before the pod is bound. */
export interface ClaimBinding {
  readonly claim: PersistentVolumeClaim;
  /** Undefined if a volume is to be provisioned. */
  readonly volume: PersistentVolume | undefined;
}

export interface DelayedClaim {
  readonly claim: PersistentVolumeClaim;
  readonly storageClass: StorageClass;
  /** Suitable volumes on any node, smallest first. */
  readonly candidates: readonly PersistentVolume[];
}

const rejected = (reason: string): Rejection => unresolvable(reason, "storage");
const volumeMissing = rejected("node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)");
const unreachable = rejected("node(s) didn't match PersistentVolume's node affinity");
const noVolume = rejected("node(s) didn't find available persistent volumes to bind");
const noCapacity = rejected("node(s) did not have enough free storage");

/** Rejects nodes on which one of the pod's claims cannot be satisfied. */
export const volumeBindingFilter: FilterPlugin = (cycle) => {
  const problem = (cycle.pod.spec?.volumes ?? []).flatMap((volume) => claimProblem(cycle, volume) ?? [])[0];
  if (problem !== undefined) return rejected(problem);
  const claims = claimsOf(cycle.pod, cycle.listers);
  if (claims.length === 0) return undefined;
  const volumes = claims.filter(isClaimBound).map((claim) => cycle.listers.volume(claim.spec?.volumeName ?? ""));
  if (volumes.some((volume) => volume !== undefined && isChangingHands(volume)))
    return rejected("a volume of the pod is moving to another node");
  const delayed = delayedClaims(cycle);
  if (volumes.length + delayed.length < claims.length)
    return rejected("pod has unbound immediate PersistentVolumeClaims");
  return (node) => {
    for (const volume of volumes) {
      if (volume === undefined) return volumeMissing;
      if (!isReachable(volume, node)) return unreachable;
    }
    const bindings = bindOn(node, delayed, cycle.listers);
    return "reasons" in bindings ? bindings : undefined;
  };
};

/** The bindings of the pod's unbound claims on a node that passed the filter. */
export function claimBindings(cycle: Cycle, node: NodeState): readonly ClaimBinding[] {
  const bindings = bindOn(node, delayedClaims(cycle), cycle.listers);
  return "reasons" in bindings ? [] : bindings;
}

/** The distinct `namespace/name` keys of the pod's claims, including those of ephemeral volumes. */
export function claimKeys(pod: Pod): string[] {
  const names = (pod.spec?.volumes ?? []).flatMap((volume) => claimNameOf(pod, volume) ?? []);
  return [...new Set(names)].map((name) => `${pod.metadata?.namespace}/${name}`);
}

/** Those of the pod's claims that exist. */
export function claimsOf(pod: Pod, listers: Listers): PersistentVolumeClaim[] {
  return claimKeys(pod).flatMap((key) => listers.claim(key) ?? []);
}

/** Whether the volume controller has completed the claim's binding. */
export function isClaimBound(claim: PersistentVolumeClaim): boolean {
  return (claim.spec?.volumeName ?? "") !== "" && volumeAnnotation(claim, "bindCompleted") !== undefined;
}

/** Whether the node satisfies the volume's node affinity. */
export function isReachable(volume: PersistentVolume, node: NodeState): boolean {
  return matchesNodeSelector(volume.spec?.nodeAffinity?.required, node);
}

function claimProblem({ pod, key, shape, listers }: Cycle, volume: Volume): string | undefined {
  const name = claimNameOf(pod, volume);
  if (name === undefined) return undefined;
  const claim = listers.claim(`${shape.namespace}/${name}`);
  const subject = `persistentvolumeclaim "${name}"`;
  const isEphemeral = volume.ephemeral !== undefined;
  if (claim === undefined)
    return isEphemeral ? `waiting for ephemeral volume controller to create the ${subject}` : `${subject} not found`;
  if (claim.status?.phase === "Lost")
    return `${subject} bound to non-existent persistentvolume "${claim.spec?.volumeName}"`;
  if (claim.metadata?.deletionTimestamp !== undefined) return `${subject} is being deleted`;
  const owner = claim.metadata?.ownerReferences?.find(({ controller }) => controller === true);
  if (!isEphemeral || owner?.uid === pod.metadata?.uid) return undefined;
  return `PVC ${shape.namespace}/${name} was not created for pod ${key} (pod is not owner)`;
}

/** The unbound WaitForFirstConsumer claims, smallest first. */
export function delayedClaims({ pod, listers }: Cycle): DelayedClaim[] {
  return claimsOf(pod, listers)
    .filter((claim) => (claim.spec?.volumeName ?? "") === "")
    .sort((left, right) => compareQuantities(requestOf(left), requestOf(right)))
    .flatMap((claim) => {
      const storageClass = listers.storageClass(storageClassOf(claim));
      if (storageClass?.volumeBindingMode !== "WaitForFirstConsumer") return [];
      return [{ claim, storageClass, candidates: candidateVolumes(claim, listers) }];
    });
}

function candidateVolumes(claim: PersistentVolumeClaim, listers: Listers): PersistentVolume[] {
  // Provisioning has started.
  if (volumeAnnotation(claim, "selectedNode") !== undefined) return [];
  const suitable = listers
    .volumesOfClass(storageClassOf(claim))
    .filter((volume) => volumeMismatch(volume, claim) === undefined);
  const reserved = suitable.find((volume) => isReservedFor(volume, claim));
  if (reserved !== undefined) return [reserved];
  const selector = labelSelectorMatcher(claim.spec?.selector ?? {});
  return suitable
    .filter(
      ({ metadata, spec, status }) =>
        spec?.claimRef === undefined && status?.phase === "Available" && selector.matches(metadata?.labels),
    )
    .sort((left, right) => compareQuantities(volumeCapacity(left), volumeCapacity(right)));
}

export function bindOn(node: NodeState, claims: readonly DelayedClaim[], listers: Listers): ClaimBinding[] | Rejection {
  const bindings: ClaimBinding[] = [];
  const isUnused = (volume: PersistentVolume): boolean => bindings.every((binding) => binding.volume !== volume);
  for (const delayed of claims) {
    const volume = delayed.candidates.find((candidate) => isReachable(candidate, node) && isUnused(candidate));
    if (volume === undefined && !canProvision(delayed, node)) return noVolume;
    if (volume === undefined && !hasCapacity(delayed, node, listers)) return noCapacity;
    bindings.push({ claim: delayed.claim, volume });
  }
  return bindings;
}

function canProvision({ claim, storageClass, candidates }: DelayedClaim, node: NodeState): boolean {
  const { provisioner, allowedTopologies = [] } = storageClass;
  if (provisioner === "kubernetes.io/no-provisioner" || candidates[0]?.spec?.claimRef !== undefined) return false;
  if ((volumeAnnotation(claim, "selectedNode") ?? node.name) !== node.name) return false;
  const nodeSelectorTerms = allowedTopologies.map(({ matchLabelExpressions = [] }) => ({
    matchExpressions: matchLabelExpressions.map((expression) => ({ ...expression, operator: "In" as const })),
  }));
  return nodeSelectorTerms.length === 0 || matchesNodeSelector({ nodeSelectorTerms }, node);
}

function hasCapacity({ claim, storageClass }: DelayedClaim, node: NodeState, listers: Listers): boolean {
  return !reportsCapacity(storageClass, listers) || capacityFor(claim, node, listers) !== undefined;
}

function reportsCapacity(storageClass: StorageClass | undefined, listers: Listers): boolean {
  return listers.csiDriver(storageClass?.provisioner ?? "")?.spec.storageCapacity === true;
}

/** The reported capacity from which the claim can be provisioned on the node. */
export function capacityFor(
  claim: PersistentVolumeClaim,
  node: NodeState,
  listers: Listers,
): CSIStorageCapacity | undefined {
  if (!reportsCapacity(listers.storageClass(storageClassOf(claim)), listers)) return undefined;
  return listers
    .capacitiesOfClass(storageClassOf(claim))
    .find(
      ({ maximumVolumeSize, capacity, nodeTopology }) =>
        compareQuantities(parseQuantity(maximumVolumeSize ?? capacity ?? "0"), requestOf(claim)) >= 0 &&
        labelSelectorMatcher(nodeTopology).matches(node.labels),
    );
}

export function requestOf(claim: PersistentVolumeClaim): Quantity {
  return parseQuantity(claim.spec?.resources?.requests?.["storage"] ?? "0");
}
