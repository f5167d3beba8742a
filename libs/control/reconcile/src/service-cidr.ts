// ServiceCIDR: a range is Ready until it is deleted, and stays for as long as a Service's address depends on it.
import { containsAddress, parseTime, type ServiceCIDR } from "@triarch/apimachinery";
import type { Now } from "./deployment.ts";
import { isBeingDeleted } from "./objects.ts";
import { nameOf } from "./workload.ts";

export const serviceCidrFinalizer = "networking.k8s.io/service-cidr-finalizer";
/** An API server that has not seen the deletion yet may still allocate from the range. */
const serviceCidrGraceMs = 10_000;
/** The API servers own this one, and serve its range whatever becomes of the object. */
const defaultName = "kubernetes";

export type ServiceCidrPlan =
  | { readonly kind: "nothing" }
  | { readonly kind: "wait"; readonly againAfterMs: number }
  | { readonly kind: "update"; readonly range: ServiceCIDR }
  | { readonly kind: "updateStatus"; readonly range: ServiceCIDR };

/** @param addresses the cluster IPs in use; read only for a range that is being deleted */
export function planServiceCidr(
  range: ServiceCIDR,
  all: readonly ServiceCIDR[],
  addresses: readonly string[],
  now: Now,
): ServiceCidrPlan {
  const { finalizers = [], deletionTimestamp } = range.metadata ?? {};
  const withFinalizers = (wanted: readonly string[]): ServiceCidrPlan => ({
    kind: "update",
    range: { ...range, metadata: { ...range.metadata, finalizers: wanted } },
  });
  if (deletionTimestamp === undefined) {
    if (nameOf(range) === defaultName) return { kind: "nothing" };
    if (!finalizers.includes(serviceCidrFinalizer)) return withFinalizers([...finalizers, serviceCidrFinalizer]);
    return withReady(range, { status: "True", reason: "", message: "Kubernetes Service CIDR is ready" }, now);
  }
  if (!finalizers.includes(serviceCidrFinalizer)) return { kind: "nothing" };
  const remaining = all.filter((other) => nameOf(other) !== nameOf(range) && !isBeingDeleted(other));
  const dependent = addresses.find((ip) => covers(range, ip) && !remaining.some((other) => covers(other, ip)));
  if (dependent !== undefined) {
    const message = "Services still have addresses in this range; delete them, or add a ServiceCIDR that covers them";
    return withReady(range, { status: "False", reason: "Terminating", message }, now);
  }
  // A clock that is behind the API server's cannot prolong the wait for one round.
  const leftMs = Math.min(serviceCidrGraceMs, (parseTime(deletionTimestamp) ?? 0) + serviceCidrGraceMs - now.ms);
  if (leftMs > 0) return { kind: "wait", againAfterMs: leftMs };
  return withFinalizers(finalizers.filter((name) => name !== serviceCidrFinalizer));
}

function covers({ spec }: ServiceCIDR, ip: string): boolean {
  return (spec?.cidrs ?? []).some((cidr) => containsAddress(cidr, ip));
}

function withReady(
  range: ServiceCIDR,
  wanted: { readonly status: string; readonly reason: string; readonly message: string },
  now: Now,
): ServiceCidrPlan {
  const conditions = range.status?.conditions ?? [];
  if (conditions.some(({ type, status }) => type === "Ready" && status === wanted.status)) return { kind: "nothing" };
  const ready = { type: "Ready", ...wanted, lastTransitionTime: now.text };
  const status = { conditions: [...conditions.filter(({ type }) => type !== "Ready"), ready] };
  return { kind: "updateStatus", range: { ...range, status } };
}
