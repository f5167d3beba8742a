// Plans the life of ResourceClaims: generated from a pod's templates, reserved, released, deallocated and deleted.
import type {
  Pod,
  PodResourceClaim,
  PodResourceClaimStatus,
  ResourceClaimConsumerReference,
  ResourceClaimTemplate,
} from "@triarch/apimachinery";
import {
  type Claim,
  claimFinalizer,
  claimNameIn,
  claimOwnerOf,
  consumersMax,
  isExtendedClaim,
  isPodConsumer,
  isReservedForPod,
  podClaimAnnotation,
} from "@triarch/device-allocation";
import { isBeingDeleted, nameHash } from "./objects.ts";
import { compact, controllerReference, nameOf, uidOf } from "./workload.ts";

/** A generated name has at most 63 characters: this many, a hyphen, and the suffix. */
const nameBaseMax = 57;
const suffixLength = 5;

/** The objects of the pod's namespace, by name. */
export interface PodClaimSources {
  readonly claim: (name: string) => Claim | undefined;
  readonly template: (name: string) => ResourceClaimTemplate | undefined;
  readonly ownedClaims: readonly Claim[];
}

export interface PodClaimsPlan {
  readonly create: readonly { readonly entry: string; readonly claim: Claim }[];
  /** To be merged into `status.resourceClaimStatuses` once the claims are created. */
  readonly statuses: readonly PodResourceClaimStatus[];
  readonly missingTemplates: readonly PodResourceClaim[];
  /** The allocated claims of a pod that was bound without the scheduler. */
  readonly reserve: readonly Claim[];
}

/** A pod that will never use its claims again. */
export function isDoneWithClaims(pod: Pod): boolean {
  const phase = pod.status?.phase;
  return phase === "Succeeded" || phase === "Failed" || (isBeingDeleted(pod) && !pod.spec?.nodeName);
}

export function planPodClaims(pod: Pod, sources: PodClaimSources): PodClaimsPlan {
  const create: PodClaimsPlan["create"][number][] = [];
  const statuses: PodResourceClaimStatus[] = [];
  const missingTemplates: PodResourceClaim[] = [];
  const reserve = new Set<Claim>();
  const owned = new Map(sources.ownedClaims.map((claim) => [claim.metadata?.annotations?.[podClaimAnnotation], claim]));
  const chosenNames = new Set<string>();
  const isTaken = (name: string): boolean => chosenNames.has(name) || sources.claim(name) !== undefined;
  for (const entry of isBeingDeleted(pod) || isDoneWithClaims(pod) ? [] : (pod.spec?.resourceClaims ?? [])) {
    const name = claimNameIn(pod, entry);
    if (name === null) continue;
    const templateName = entry.resourceClaimTemplateName;
    const claim = name === undefined ? undefined : sources.claim(name);
    if (claim !== undefined && (templateName === undefined || claimOwnerOf(claim)?.uid === uidOf(pod))) {
      if (needsReservation(claim, pod)) reserve.add(claim);
      continue;
    }
    if (templateName === undefined) continue;
    const template = sources.template(templateName);
    const existing = owned.get(entry.name);
    const generated = existing ?? (template && claimFromTemplate(pod, entry.name, template, isTaken));
    if (generated === undefined) {
      missingTemplates.push(entry);
      continue;
    }
    chosenNames.add(nameOf(generated));
    if (existing === undefined) create.push({ entry: entry.name, claim: generated });
    if (nameOf(generated) !== name) statuses.push({ name: entry.name, resourceClaimName: nameOf(generated) });
  }
  return { create, statuses, missingTemplates, reserve: [...reserve] };
}

function needsReservation(claim: Claim, pod: Pod): boolean {
  const { allocation, reservedFor = [] } = claim.status ?? {};
  const isOpen = allocation !== undefined && reservedFor.length < consumersMax && !isBeingDeleted(claim);
  return Boolean(pod.spec?.nodeName) && isOpen && !isReservedForPod(claim, pod);
}

/** The name follows from the pod's uid, so a repeated create, also by the next leader, cannot make a second claim. */
function claimFromTemplate(
  pod: Pod,
  entry: string,
  { spec }: ResourceClaimTemplate,
  isTaken: (name: string) => boolean,
): Claim {
  const share = Math.min(1, (nameBaseMax - 1) / (nameOf(pod).length + entry.length));
  const shortened = (text: string): string =>
    text.slice(0, Math.max(1, Math.floor(text.length * share))).replace(/\.$/, "");
  const generateName = `${`${shortened(nameOf(pod))}-${shortened(entry)}`.slice(0, nameBaseMax)}-`;
  let name = "";
  for (let salt = 0; name === "" || isTaken(name); salt++) {
    name = generateName + nameHash(`${salt} ${entry} ${uidOf(pod)}`).slice(-suffixLength);
  }
  return {
    metadata: compact({
      namespace: pod.metadata?.namespace,
      name,
      generateName,
      labels: spec?.metadata?.labels,
      annotations: { ...spec?.metadata?.annotations, [podClaimAnnotation]: entry },
      ownerReferences: [controllerReference(pod, "v1", "Pod")],
    }),
    spec: spec?.spec ?? {},
  };
}

/** The steps are carried out in this order. */
export interface ClaimReleasePlan {
  /** A merge patch for the claim's status. */
  readonly status:
    { readonly reservedFor: readonly ResourceClaimConsumerReference[] | null; readonly allocation?: null } | undefined;
  readonly removesFinalizer: boolean;
  readonly deletes: boolean;
}

/**
 * @param podOf the pod with a uid, or undefined if it is certain that the pod no longer exists
 * @param owner the pod for which the claim was generated, if it is known. The garbage collector deletes the claims of deleted pods
 */
export function planClaimRelease(
  claim: Claim,
  podOf: (uid: string) => Pod | undefined,
  owner: Pod | undefined,
): ClaimReleasePlan {
  const { allocation, reservedFor = [] } = claim.status ?? {};
  const hasLeft = (pod: Pod | undefined): boolean =>
    pod === undefined || isDoneWithClaims(pod) || hasReplaced(pod, claim);
  const kept = reservedFor.filter((consumer) => !isPodConsumer(consumer) || !hasLeft(podOf(consumer.uid)));
  const isReleased = kept.length < reservedFor.length;
  if (kept.length > 0)
    return { status: isReleased ? { reservedFor: kept } : undefined, removesFinalizer: false, deletes: false };
  const deletes = owner !== undefined && hasLeft(owner) && !isBeingDeleted(claim);
  // Without the finalizer, the allocation is not the scheduler's. One that never had a consumer stays until the claim goes.
  const removesFinalizer =
    claim.metadata?.finalizers?.includes(claimFinalizer) === true && (isReleased || isBeingDeleted(claim));
  if (removesFinalizer && allocation !== undefined)
    return { status: { reservedFor: null, allocation: null }, removesFinalizer, deletes };
  return { status: isReleased ? { reservedFor: null } : undefined, removesFinalizer, deletes };
}

/** Whether the claim is from an attempt to schedule the pod that failed, and the pod was then bound with another. */
function hasReplaced(pod: Pod, claim: Claim): boolean {
  if (!isExtendedClaim(claim) || !pod.spec?.nodeName || claimOwnerOf(claim)?.uid !== uidOf(pod)) return false;
  return pod.status?.extendedResourceClaimStatus?.resourceClaimName !== nameOf(claim);
}
