// The identity of a StatefulSet's pods: ordinal, name, host name and claims.
import type {
  ControllerRevision,
  OwnerReference,
  PersistentVolumeClaim,
  Pod,
  StatefulSet,
} from "@triarch/apimachinery";
import { revisionLabel, templateOfRevision } from "./history.ts";
import { controllerOf, stableJson } from "./objects.ts";
import { compact, controllerReference, nameOf, podFromTemplate, uidOf } from "./workload.ts";

/** The number in `NAME-ORDINAL`; -1 if the pod's name does not belong to the set. */
export function ordinalOf(set: StatefulSet, pod: Pod): number {
  const [, parent, ordinal] = /^(.*)-(0|[1-9]\d*)$/.exec(nameOf(pod)) ?? [];
  return parent === nameOf(set) ? Number(ordinal) : -1;
}

/** Whether the pod's ordinal is outside the set's range. */
export function isCondemned(set: StatefulSet, pod: Pod): boolean {
  const position = ordinalOf(set, pod) - (set.spec?.ordinals?.start ?? 0);
  return position < 0 || position >= (set.spec?.replicas ?? 1);
}

/** The labels by which a Service selects a single pod. */
export function identityLabels(set: StatefulSet, ordinal: number): Readonly<Record<string, string>> {
  return {
    "statefulset.kubernetes.io/pod-name": `${nameOf(set)}-${ordinal}`,
    "apps.kubernetes.io/pod-index": String(ordinal),
  };
}

/** The name is fixed, so the API server rejects a second pod for the ordinal whatever a cache shows. */
export function statefulPod(set: StatefulSet, ordinal: number, revision: ControllerRevision): Pod {
  const { metadata, spec } = podFromTemplate(set, templateOfRevision(revision));
  const name = `${nameOf(set)}-${ordinal}`;
  const claimed = (set.spec?.volumeClaimTemplates ?? []).map(nameOf);
  const replaced = new Set(claimed);
  const volumes = [
    ...claimed.map((volume) => ({ name: volume, persistentVolumeClaim: { claimName: `${volume}-${name}` } })),
    ...(spec.volumes ?? []).filter((volume) => !replaced.has(volume.name)),
  ];
  const labels = { ...metadata.labels, ...identityLabels(set, ordinal), [revisionLabel]: nameOf(revision) };
  return {
    metadata: { ...metadata, name, labels },
    spec: compact({ ...spec, hostname: name, subdomain: set.spec?.serviceName, volumes }),
  };
}

/** The claims that a pod of the set needs. */
export function statefulClaims(set: StatefulSet, pod: Pod): readonly PersistentVolumeClaim[] {
  return (set.spec?.volumeClaimTemplates ?? []).map((template) => ({
    metadata: compact({
      ...template.metadata,
      name: `${nameOf(template)}-${nameOf(pod)}`,
      namespace: set.metadata?.namespace,
    }),
    spec: template.spec ?? {},
  }));
}

/** Adds the set's selector to a claim that is about to be created. For every claim, that would cost labels × claims × pods. */
export function withSelectorLabels(set: StatefulSet, claim: PersistentVolumeClaim): PersistentVolumeClaim {
  const labels = { ...claim.metadata?.labels, ...set.spec?.selector.matchLabels };
  return { ...claim, metadata: { ...claim.metadata, labels } };
}

/**
 * Expresses the retention policy as owner references, which the garbage collector then enforces.
 * @returns undefined if they are already right. A claim with another controller is never taken over.
 */
export function planClaimOwners(
  set: StatefulSet,
  pod: Pod,
  claim: PersistentVolumeClaim,
): readonly OwnerReference[] | undefined {
  const { whenDeleted, whenScaled } = set.spec?.persistentVolumeClaimRetentionPolicy ?? {};
  const present = claim.metadata?.ownerReferences ?? [];
  const owners = present.filter(({ uid }) => uid !== uidOf(set) && uid !== uidOf(pod));
  if (controllerOf({ metadata: { ownerReferences: owners } }) === undefined) {
    if (whenScaled === "Delete" && isCondemned(set, pod)) owners.push(controllerReference(pod, "v1", "Pod"));
    else if (whenDeleted === "Delete") owners.push(controllerReference(set, "apps/v1", "StatefulSet"));
  }
  return stableJson(owners) === stableJson(present) ? undefined : owners;
}
