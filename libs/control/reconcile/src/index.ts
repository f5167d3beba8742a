export { withTriggerTime } from "./endpoint-trigger-time.ts";
export { planDeployment } from "./deployment.ts";
export type { DeploymentAction, Now } from "./deployment.ts";
export {
  managedByLabel,
  managedByValue,
  managedSlices,
  planEndpointSlices,
  serviceNameLabel,
} from "./endpoint-slices.ts";
export { TooManyPortsError } from "./target-ports.ts";
export type { EndpointSlicePlan } from "./endpoint-slices.ts";
export { planLoadBalancer, type HostAddresses, type LoadBalancerPlan } from "./load-balancer.ts";
export { ingressIps } from "./pool-addresses.ts";
export { freeSubnet, podRangesOf, strandedAddresses } from "./node-ipam.ts";
export { controllerOf, isActive, isBeingDeleted, stableJson, timeMs } from "./objects.ts";
export { planReplicaSet } from "./replica-set.ts";
export { planEndpoints } from "./endpoints.ts";
export { namespaceConditions, namespaceFinalizer, namespaceIsEmpty, planNamespace } from "./namespace-content.ts";
export type { NamespaceContent } from "./namespace-content.ts";
export { planRootCa, rootCaName } from "./root-ca.ts";
export { planGarbage } from "./garbage.ts";
export type { OwnerState } from "./garbage.ts";
export { deletionPhase, OwnerGraph } from "./owner-graph.ts";
export type { GraphNode } from "./owner-graph.ts";
export { isOutOfService, nodeReadiness, notReadyConditions, planNodeHealth, planNodeTaints } from "./node-health.ts";
export { hasEnded, planPodGarbage, terminatedPodsMax } from "./pod-garbage.ts";
export { disruptionConditions, noExecuteTaints, planTaintEviction } from "./taint-eviction.ts";
export { mirroredSlices, mirrorManagedBy, planMirroredSlices } from "./endpoint-slice-mirror.ts";
export {
  attributesClassesOf,
  attributesClassFinalizer,
  claimFinalizer,
  claimNamesOf,
  isBoundVolume,
  planClaimUsage,
  planProtection,
  usesClaim,
  volumeFinalizer,
} from "./storage-protection.ts";
export { disruptionFailure, needsControllerReplicas, planDisruption, podsOfBudget } from "./disruption.ts";
export { expectedPodCount } from "./expected-pods.ts";
export type { Scalable } from "./expected-pods.ts";
export { planQuota } from "./resource-quota.ts";
export * from "./node-zones.ts";
export * from "./workload.ts";
export * from "./history.ts";
export * from "./daemon-pods.ts";
export * from "./daemon-set.ts";
export * from "./stateful-pods.ts";
export * from "./stateful-set.ts";
export { revisionAnnotation } from "./deployment-parts.ts";
export * from "./job.ts";
export * from "./cron-job.ts";
export * from "./cron-times.ts";
export * from "./index-set.ts";
export { finishedCondition, ttlLeftMs } from "./job-outcome.ts";
export { isTracked, jobTrackingFinalizer } from "./job-pods.ts";
export type { JobBackoff } from "./job-tally.ts";
export * from "./volume-matching.ts";
export { storageClassOf, volumeAnnotation, volumeAnnotations } from "@triarch/apimachinery";
export * from "./attach-detach.ts";
export * from "./storage-migration.ts";
export * from "./volume-binding.ts";
export * from "./local-path.ts";
export { abandonedNodeOf, awaitsBackup, planVolumeMoves, planVolumeReturn } from "./volume-moves.ts";
export { planRestoreEnd, volumeWarnings } from "./volume-restores.ts";
export { planBackupInterval, planGrowth } from "./volume-settings.ts";
export * from "./autoscaler-replicas.ts";
export * from "./autoscaler-behavior.ts";
export { planServiceCidr, serviceCidrFinalizer } from "./service-cidr.ts";
export type { Surroundings } from "./notices/notice.ts";
export { ignoredAnnotationNotices } from "./notices/network.ts";
export { noticesOf } from "./notices/notices.ts";
export { deviceEvictions, evictionConditionType, ruleCondition } from "./device-taints.ts";
export type { DeviceEviction } from "./device-taints.ts";
export { isDoneWithClaims, planClaimRelease, planPodClaims } from "./resource-claims.ts";
export { type Group, type HoldingFacts, type VolumeWrite } from "./standby/holding-facts.ts";
export { planHoldings } from "./standby/holdings.ts";
export { promotionOf, type Candidate, type PromotionFacts } from "./standby/promotion.ts";
export { claimKeyOf } from "./volume-fit.ts";
export { standbySettingWarnings } from "./standby/standby-settings.ts";
export { volumeGroups, type VolumeUsers } from "./standby/listed-groups.ts";
export { isBehind, standbyFaultOf, standbyFaults, standbyOf, type Standby } from "./standby/standby-state.ts";
