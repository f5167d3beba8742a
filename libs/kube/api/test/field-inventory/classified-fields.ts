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
      /** The writes that keep the fields all the same, as they do in Kubernetes. */
      readonly keptBy?: readonly string[];
    }
);

const taintController = "apps/controller-manager/src/controllers/device-taint-eviction.ts";
const taintRules = "libs/control/device-allocation/src/taints.ts";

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
    implementedIn: "apps/kubelet/src/devices/claims/pod-claims.ts",
  },
  { type: "api.core.v1.PodSpec", fields: "schedulingGroup", droppedByGate: "GenericWorkload" },
  {
    type: "api.core.v1.PodStatus",
    fields: "nodeAllocatableResourceClaimStatuses",
    droppedByGate: "DRANodeAllocatableResources",
  },
  {
    type: "api.resource.v1.Device",
    fields: "nodeAllocatableResources",
    droppedByGate: "DRANodeAllocatableResources",
  },
  {
    type: "api.resource.v1.DeviceAttribute",
    fields: "bools ints strings versions",
    droppedByGate: "DRAListTypeAttributes",
  },
  { type: "api.batch.v1.JobSpec", fields: "scheduling", droppedByGate: "WorkloadWithJob" },
  { type: "api.core.v1.ClusterTrustBundleProjection", fields: "user", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.ConfigMapVolumeSource", fields: "defaultUser", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.DownwardAPIVolumeFile", fields: "user", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.DownwardAPIVolumeSource", fields: "defaultUser", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.KeyToPath", fields: "user", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.PodCertificateProjection", fields: "user", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.ProjectedVolumeSource", fields: "defaultUser", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.SecretVolumeSource", fields: "defaultUser", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.ServiceAccountTokenProjection", fields: "user", droppedByGate: "AtomicWriteVolumeUserFields" },
  { type: "api.core.v1.EmptyDirVolumeSource", fields: "mode", droppedByGate: "EmptyDirVolumeMode" },
  { type: "api.core.v1.GRPCAction", fields: "mode", droppedByGate: "GRPCContainerProbeTLS" },
  { type: "api.core.v1.HTTPGetAction", fields: "protocol", droppedByGate: "H2CContainerProbe" },
  {
    type: "api.core.v1.NodeSpec",
    fields: "podPreemptionPolicy",
    droppedByGate: "InPlacePodVerticalScalingSchedulerPreemption",
  },
  {
    type: "api.core.v1.PersistentVolumeClaimStatus",
    fields: "healthStatus",
    droppedByGate: "CSIVolumeHealth",
    keptBy: ["create", "update"].map((verb) => `${verb} StatefulSet spec.volumeClaimTemplates.status.healthStatus`),
  },
  { type: "api.core.v1.PodSpec", fields: "evictionResponders", droppedByGate: "EvictionRequestAPI" },
  { type: "api.core.v1.PodStatus", fields: "volumeHealth", droppedByGate: "CSIVolumeHealth" },
  { type: "api.core.v1.VolumeMount", fields: "bindMountOptions", droppedByGate: "VolumeBindMountOptions" },
  {
    type: "api.resource.v1.DeviceCounterConsumption",
    fields: "compatibilityGroups",
    droppedByGate: "DRADeviceCompatibilityGroups",
  },
  {
    type: "api.resource.v1.DeviceRequestAllocationResult",
    fields: "skipNodeOperations",
    droppedByGate: "DRAOptionalNodeOperations",
  },
  { type: "api.resource.v1.DeviceSubRequest", fields: "derivedAttributes", droppedByGate: "DRADerivedAttributes" },
  { type: "api.resource.v1.ExactDeviceRequest", fields: "derivedAttributes", droppedByGate: "DRADerivedAttributes" },
  {
    type: "api.resource.v1.ResourceSliceSpec",
    fields: "partitionTypeAttribute",
    droppedByGate: "DRAPartitionableDevicesType",
  },
  {
    type: "api.resource.v1.ResourceSliceSpec",
    fields: "skipNodeOperations",
    droppedByGate: "DRAOptionalNodeOperations",
  },
  { type: "api.storage.v1.CSINode", fields: "status", droppedByGate: "CSIVolumeHealth" },
  {
    type: "api.authentication.v1.TokenRequestSpec",
    fields: "attestations",
    implementedIn: "libs/control/apiserver/src/handlers/service-account-token.ts",
  },
  {
    type: "api.autoscaling.v2.HorizontalPodAutoscalerCondition",
    fields: "observedGeneration",
    implementedIn: "apps/controller-manager/src/autoscaler/report.ts",
  },
  {
    type: "api.certificates.v1.ClusterTrustBundle",
    fields: "spec",
    implementedIn: "apps/kubelet/src/volumes/certificates/trust-bundles.ts",
  },
  {
    type: "api.certificates.v1.ClusterTrustBundleSpec",
    fields: "signerName trustBundle",
    implementedIn: "apps/kubelet/src/volumes/certificates/trust-bundles.ts",
  },
  {
    type: "api.certificates.v1.PodCertificateRequest",
    fields: "spec",
    implementedIn: "apps/kubelet/src/volumes/certificates/pod-issuer.ts",
  },
  {
    type: "api.certificates.v1.PodCertificateRequest",
    fields: "status",
    implementedIn: "apps/kubelet/src/volumes/certificates/issuance.ts",
  },
  {
    type: "api.certificates.v1.PodCertificateRequestSpec",
    fields:
      "maxExpirationSeconds nodeName nodeUID podName podUID serviceAccountName serviceAccountUID signerName stubPKCS10Request unverifiedUserAnnotations",
    implementedIn: "apps/kubelet/src/volumes/certificates/pod-issuer.ts",
  },
  {
    type: "api.certificates.v1.PodCertificateRequestStatus",
    fields: "beginRefreshAt certificateChain conditions notAfter",
    implementedIn: "apps/kubelet/src/volumes/certificates/issuance.ts",
  },
  {
    type: "api.certificates.v1.PodCertificateRequestStatus",
    fields: "notBefore",
    implementedIn: "libs/kube/api/src/validation/pod-certificate-status.ts",
  },
  {
    type: "api.core.v1.ClusterTrustBundleProjection",
    fields: "labelSelector name optional signerName",
    implementedIn: "apps/kubelet/src/volumes/certificates/trust-bundles.ts",
  },
  {
    type: "api.core.v1.ClusterTrustBundleProjection",
    fields: "path",
    implementedIn: "apps/kubelet/src/volumes/projected-files.ts",
  },
  {
    type: "api.core.v1.NodeSystemInfo",
    fields: "runningInUserNamespace",
    implementedIn: "apps/kubelet/src/node/node-status.ts",
  },
  {
    type: "api.core.v1.PodCertificateProjection",
    fields: "certificateChainPath credentialBundlePath keyPath",
    implementedIn: "apps/kubelet/src/volumes/projected-files.ts",
  },
  {
    type: "api.core.v1.PodCertificateProjection",
    fields: "keyType maxExpirationSeconds signerName userAnnotations",
    implementedIn: "apps/kubelet/src/volumes/certificates/pod-issuer.ts",
  },
  {
    type: "api.core.v1.VolumeProjection",
    fields: "clusterTrustBundle podCertificate",
    implementedIn: "apps/kubelet/src/volumes/projected-files.ts",
  },
  { type: "api.resource.v1.DeviceTaintRule", fields: "spec status", implementedIn: taintController },
  { type: "api.resource.v1.DeviceTaintRuleSpec", fields: "deviceSelector taint", implementedIn: taintRules },
  { type: "api.resource.v1.DeviceTaintRuleStatus", fields: "conditions", implementedIn: taintController },
  { type: "api.resource.v1.DeviceTaintSelector", fields: "device driver pool", implementedIn: taintRules },
  {
    type: "api.storage.v1.CSIDriverSpec",
    fields: "preventPodSchedulingIfMissing",
    implementedIn: "libs/control/scheduling/src/plugins/volume-limits.ts",
  },
  {
    type: "api.storagemigration.v1.StorageVersionMigration",
    fields: "spec status",
    implementedIn: "apps/controller-manager/src/storage-migration/migrator.ts",
  },
  {
    type: "api.storagemigration.v1.StorageVersionMigrationSpec",
    fields: "resource",
    implementedIn: "apps/controller-manager/src/storage-migration/migrator.ts",
  },
  {
    type: "api.storagemigration.v1.StorageVersionMigrationStatus",
    fields: "conditions",
    implementedIn: "libs/kube/api/src/kinds/storage-migrations.ts",
  },
  {
    type: "api.storagemigration.v1.StorageVersionMigrationStatus",
    fields: "resourceVersion",
    implementedIn: "apps/controller-manager/src/storage-migration/migrator.ts",
  },
  {
    type: "apimachinery.pkg.apis.meta.v1.GroupResource",
    fields: "group resource",
    implementedIn: "apps/controller-manager/src/storage-migration/migrator.ts",
  },
];
