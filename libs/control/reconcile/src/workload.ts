// Building blocks of the workload plans.
import { isReady, type OwnerReference, type Pod, type PodTemplateSpec } from "@triarch/apimachinery";
import { readySinceMs, timeMs, type Owned } from "./objects.ts";

/** An Event that a plan wants recorded on its object. */
export interface PlannedEvent {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

type Sparse<T> = { [K in keyof T]: undefined extends T[K] ? T[K] | undefined : T[K] };

/** Drops undefined fields. With `count || undefined` this is Go's `omitempty`, so a status equals its stored form. */
export function compact<T extends object>(fields: Sparse<NoInfer<T>>): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T;
}

/** `metadata.name`, which every stored object has. */
export function nameOf(object: Owned): string {
  return object.metadata?.name ?? "";
}

/** `metadata.uid`, which every stored object has. */
export function uidOf(object: Owned): string {
  return object.metadata?.uid ?? "";
}

/** Sorts the oldest first, then by name. */
export function byCreation(left: Owned, right: Owned): number {
  const age = timeMs(left.metadata?.creationTimestamp) - timeMs(right.metadata?.creationTimestamp);
  return age || (nameOf(left) < nameOf(right) ? -1 : 1);
}

/** The reference that makes `owner` an object's controller. */
export function controllerReference(owner: Owned, apiVersion: string, kind: string): OwnerReference {
  return { apiVersion, kind, name: nameOf(owner), uid: uidOf(owner), controller: true, blockOwnerDeletion: true };
}

/** A pod of `owner` with a generated name. The caller that creates it adds the owner reference. */
export function podFromTemplate(
  owner: Owned,
  template: PodTemplateSpec | undefined,
): Required<Pick<Pod, "metadata" | "spec">> {
  const { labels, annotations, finalizers } = template?.metadata ?? {};
  return {
    metadata: compact({
      generateName: `${nameOf(owner)}-`,
      namespace: owner.metadata?.namespace,
      labels,
      annotations,
      finalizers,
    }),
    spec: template?.spec ?? { containers: [] },
  };
}

/** The shortest positive delay, if there is one. */
export function soonest(delaysMs: readonly (number | undefined)[]): number | undefined {
  let shortest = Infinity;
  for (const delayMs of delaysMs) if (delayMs !== undefined && delayMs > 0) shortest = Math.min(shortest, delayMs);
  return shortest === Infinity ? undefined : shortest;
}

/** Time until the next ready pod has been ready for `minReadySeconds`. */
export function untilAvailableMs(pods: readonly Pod[], minReadySeconds: number, nowMs: number): number | undefined {
  if (minReadySeconds === 0) return undefined;
  return soonest(pods.filter(isReady).map((pod) => (readySinceMs(pod) ?? 0) + minReadySeconds * 1_000 - nowMs));
}
