// The shared informers' objects that the next leader keeps while it is a standby. A standby loads this file, so it is small.
import type { Timers } from "@triarch/base";
import { type KubeClient, type KubeObject, type ResourceRef, resourceRefs, StandbyCache } from "@triarch/client";
import type { Logger } from "@triarch/telemetry";

/** Those that grow with the cluster. Leases all change within seconds, so their list is cheaper than their changes. */
const keptResources: readonly ResourceRef[] = [
  resourceRefs.pods,
  resourceRefs.nodes,
  resourceRefs.deployments,
  resourceRefs.replicaSets,
  resourceRefs.jobs,
  resourceRefs.services,
  resourceRefs.endpoints,
  resourceRefs.endpointSlices,
  resourceRefs.persistentVolumeClaims,
  resourceRefs.persistentVolumes,
];

/** By `keyOf`. */
export type StandbyCaches = ReadonlyMap<string, StandbyCache<KubeObject>>;

export function createStandbyCaches(common: {
  readonly client: KubeClient;
  readonly timers: Timers;
  readonly logger: Logger;
}): StandbyCaches {
  return new Map(
    keptResources.map((ref) => [keyOf(ref), new StandbyCache({ ...common, ref, transform: withoutManagedFields })]),
  );
}

export function withoutManagedFields(object: KubeObject): KubeObject {
  const { managedFields: _managedFields, ...metadata } = object.metadata ?? {};
  return { ...object, metadata };
}

export function keyOf(ref: ResourceRef): string {
  return `${ref.group}/${ref.resource}`;
}
