// What triarch does with each field that is not in baseline.txt, and with those of the baseline that have been
// reviewed. No generator writes this file, so a field that a new release adds fails field-inventory.test.ts.

export type Classification = {
  /** As in generated/definitions.json. */
  readonly type: string;
  /** Separated by spaces. */
  readonly fields: string;
} & (
  | {
      /** The source file that acts on the fields, relative to the repository. The test checks that it mentions them. */
      readonly implementedIn: string;
    }
  | {
      /** Why it is enough, or all that happens so far, that the API server stores and returns the fields. */
      readonly storedOnly: string;
    }
  | {
      /** The gate that is off in Kubernetes. Writes drop the fields, and the fields inside them need no entry. */
      readonly droppedByGate: string;
    }
);

export const classifiedFields: readonly Classification[] = [
  {
    type: "api.coordination.v1.LeaseSpec",
    fields: "preferredHolder strategy",
    droppedByGate: "CoordinatedLeaderElection",
  },
  { type: "api.core.v1.Lifecycle", fields: "stopSignal", droppedByGate: "ContainerStopSignals" },
  {
    type: "api.core.v1.PodSpec",
    fields: "hostnameOverride",
    implementedIn: "apps/kubelet/src/volumes/network-files.ts",
  },
  {
    type: "api.core.v1.PodSpec",
    fields: "resourceClaims",
    storedOnly: "triarch has no dynamic resource allocation, and the kubelet rejects such a pod",
  },
  { type: "api.core.v1.PodSpec", fields: "schedulingGroup", droppedByGate: "GenericWorkload" },
  {
    type: "api.core.v1.PodStatus",
    fields: "nodeAllocatableResourceClaimStatuses",
    droppedByGate: "DRANodeAllocatableResources",
  },
  { type: "api.core.v1.VolumeProjection", fields: "clusterTrustBundle", droppedByGate: "ClusterTrustBundleProjection" },
  { type: "api.core.v1.VolumeProjection", fields: "podCertificate", droppedByGate: "PodCertificateRequest" },
  {
    type: "api.resource.v1.Device",
    fields: "nodeAllocatableResourceMappings",
    droppedByGate: "DRANodeAllocatableResources",
  },
  {
    type: "api.resource.v1.DeviceAttribute",
    fields: "bools ints strings versions",
    droppedByGate: "DRAListTypeAttributes",
  },
  {
    type: "api.storage.v1.CSIDriverSpec",
    fields: "preventPodSchedulingIfMissing",
    droppedByGate: "VolumeLimitScaling",
  },
];
