// Which LoadBalancer Services may have the same address.
import {
  assignmentOf,
  grantedPorts,
  loadBalancerCondition,
  portKey,
  type Condition,
  type Service,
} from "@triarch/apimachinery";
import { stableJson } from "./objects.ts";

const ownSharingKey = "triarch.dev/allow-shared-ip";
const metalLbPrefixes = ["metallb.io", "metallb.universe.tf"];

/** The reasons of our condition while a Service has no address. */
export const pendingReasons = { unavailable: "AddressUnavailable", heldBack: "PendingSinceUpgrade" } as const;

/** 0.6.0 recognizes a held-back Service by these words. */
export const heldBackRemedy = `It has been pending since before an upgrade, so it shares an address only once you create it again or annotate it with ${ownSharingKey}`;

export function metalLbAnnotation({ metadata }: Service, name: string): string | undefined {
  return metalLbPrefixes.map((prefix) => metadata?.annotations?.[`${prefix}/${name}`]).find((value) => value);
}

export function sharingKeyOf(service: Service): string | undefined {
  return service.metadata?.annotations?.[ownSharingKey] || metalLbAnnotation(service, "allow-shared-ip");
}

/** An upgrade must not expose a Service that has been waiting, perhaps forgotten, for an address of its own. */
export function isHeldBack({ metadata, status }: Service): boolean {
  const condition = status?.conditions?.find(({ type }) => type === loadBalancerCondition);
  if (condition === undefined || metadata?.annotations?.[ownSharingKey] !== undefined) return false;
  return migratedReason(condition) === pendingReasons.heldBack;
}

/** Releases up to 0.6.0 stored one reason for both cases. The first two messages are of those that shared no address. */
function migratedReason({ reason, message }: Condition): string {
  if (reason !== "AllocationFailed") return reason;
  const isUnshared = /^(spec\.loadBalancerIP is in use or outside|no free .* address: extend) /.test(message);
  return isUnshared || message.endsWith(heldBackRemedy) ? pendingReasons.heldBack : pendingReasons.unavailable;
}

/**
 * A neighbour can get certificates for the names that lead to the address. So Services of different namespaces share one
 * only if they ask for it, or if the operator has provided no other.
 * @returns why `service` cannot join `holder` on an address of the pool
 */
export function sharingObstacle(service: Service, holder: Service, isOnlyAddress: boolean): string | undefined {
  const key = sharingKeyOf(service);
  const isSameNamespace = service.metadata?.namespace === holder.metadata?.namespace;
  const isWelcome = key === sharingKeyOf(holder) && (key !== undefined || isSameNamespace);
  if (assignmentOf(holder) === undefined || isHeldBack(service)) return `it belongs to ${nameOf(holder)}`;
  const held = grantedPorts(holder);
  const port = (service.spec?.ports ?? []).map(portKey).find((wanted) => held.has(wanted));
  if (port !== undefined) return `${nameOf(holder)} has its port ${port}`;
  if (!isWelcome && !isOnlyAddress)
    return `${nameOf(holder)} has it, and they have no common annotation ${ownSharingKey}`;
  // One node announces the address, and it needs pods of both.
  const areLocal = [service, holder].every(({ spec }) => spec?.externalTrafficPolicy === "Local");
  const haveSamePods =
    isSameNamespace && stableJson(service.spec?.selector ?? {}) === stableJson(holder.spec?.selector ?? {});
  return areLocal && !haveSamePods
    ? `${nameOf(holder)} has externalTrafficPolicy Local too, with other pods`
    : undefined;
}

/** A late write of a former leader can give two Services the same port of an address. The older one keeps it. */
export function isDisplacedBy(service: Service, holder: Service): boolean {
  const seniority = (of: Service): string => `${of.metadata?.creationTimestamp} ${nameOf(of)}`;
  const held = grantedPorts(holder);
  const collides =
    assignmentOf(holder) === undefined ||
    grantedPorts(service)
      .values()
      .some((port) => held.has(port));
  return collides && seniority(holder) < seniority(service);
}

export function nameOf({ metadata }: Service): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}
