// Every controller of the manager, with the service account that Kubernetes gives it. The order is not significant.
import { resourceRefs } from "@triarch/client";
import type { ControllerFactory } from "./controller.ts";
import { attachDetachController } from "./controllers/attach-detach.ts";
import { claimUsageController } from "./controllers/claim-usage.ts";
import { deploymentController } from "./controllers/deployment.ts";
import { deviceTaintEvictionController } from "./controllers/device-taint-eviction.ts";
import { disruptionController } from "./controllers/disruption.ts";
import { endpointSliceMirroringController } from "./controllers/endpoint-slice-mirroring.ts";
import { endpointSliceController } from "./controllers/endpoint-slices.ts";
import { endpointsController } from "./controllers/endpoints.ts";
import { garbageCollector } from "./controllers/garbage-collector.ts";
import { loadBalancerController } from "./controllers/load-balancer.ts";
import { namespaceController } from "./controllers/namespace.ts";
import { nodeIpamController } from "./controllers/node-ipam.ts";
import { nodeLifecycleController } from "./controllers/node-lifecycle.ts";
import { podGarbageCollector } from "./controllers/pod-garbage-collector.ts";
import { replicaSetController, replicationController } from "./controllers/replica-set.ts";
import { claimReleaseController, podClaimsController } from "./controllers/resource-claims.ts";
import { roleAggregationController } from "./controllers/role-aggregation.ts";
import { rootCaController } from "./controllers/root-ca.ts";
import { runtimeClassController } from "./controllers/runtime-classes.ts";
import { serviceAccountController } from "./controllers/service-account.ts";
import {
  claimProtectionController,
  volumeAttributesClassProtectionController,
  volumeProtectionController,
} from "./controllers/storage-protection.ts";
import { daemonSetController } from "./controllers/daemon-set.ts";
import { statefulSetController } from "./controllers/stateful-set.ts";
import { jobController, jobOrphanController, jobTtlController } from "./controllers/job.ts";
import { autoscalerController } from "./controllers/autoscaler.ts";
import { volumeBinder } from "./controllers/volume-binder.ts";
import { volumeDirectoryController } from "./controllers/volume-directories.ts";
import { volumeMoveController } from "./controllers/volume-moves.ts";
import { volumeSettingsController } from "./controllers/volume-settings.ts";
import { localPathProvisioner } from "./controllers/local-path.ts";
import { volumeStandbyController } from "./controllers/volume-standbys.ts";
import { ephemeralVolumeController } from "./controllers/ephemeral-volume.ts";
import { dnsServiceController } from "./controllers/dns-service.ts";
import { serviceCidrController } from "./controllers/service-cidr.ts";
import { taintEvictionController } from "./controllers/taint-eviction.ts";
import { csrApprovingController, csrCleanerController, csrSigningController } from "./credentials/csr-controllers.ts";
import { serviceAccountTokenController, tokenCleanerController } from "./credentials/token-controllers.ts";
import { podCertificateRequestCleaner, servingTrustBundleController } from "./credentials/trust-controllers.ts";
import { machinesOffController } from "./failover/machines-off.ts";
import { nodeFailoverController } from "./failover/node-failover.ts";
import { successorGateController } from "./failover/successor-gate.ts";
import { witnessRosterController } from "./failover/witness-roster.ts";
import { storageVersionMigrator } from "./storage-migration/migrator.ts";
import { deferred } from "./toolkit/deferred.ts";

export interface ControllerEntry {
  /** In kube-system. Undefined: the manager's own identity, which Kubernetes uses for its token controller too. */
  readonly account: string | undefined;
  readonly build: ControllerFactory;
}

export const controllers: readonly ControllerEntry[] = [
  { account: "deployment-controller", build: deploymentController },
  { account: "replicaset-controller", build: replicaSetController },
  { account: "ephemeral-volume-controller", build: ephemeralVolumeController },
  { account: "local-path-provisioner", build: localPathProvisioner },
  { account: "local-path-provisioner", build: volumeDirectoryController },
  { account: "local-path-provisioner", build: volumeMoveController },
  { account: "local-path-provisioner", build: volumeSettingsController },
  { account: "local-path-provisioner", build: volumeStandbyController },
  { account: "persistent-volume-binder", build: volumeBinder },
  { account: "attachdetach-controller", build: attachDetachController },
  { account: "horizontal-pod-autoscaler", build: autoscalerController },
  { account: "job-controller", build: jobController },
  { account: "job-controller", build: jobOrphanController },
  { account: "ttl-after-finished-controller", build: jobTtlController },
  { account: "statefulset-controller", build: statefulSetController },
  { account: "daemon-set-controller", build: daemonSetController },
  { account: "replication-controller", build: replicationController },
  { account: "endpointslice-controller", build: endpointSliceController },
  { account: "endpointslicemirroring-controller", build: endpointSliceMirroringController },
  { account: "node-controller", build: nodeIpamController },
  { account: "service-controller", build: loadBalancerController },
  { account: "service-cidrs-controller", build: serviceCidrController },
  { account: "dns-service-publisher", build: dnsServiceController },
  { account: "endpoint-controller", build: endpointsController },
  { account: "namespace-controller", build: namespaceController },
  { account: "service-account-controller", build: serviceAccountController },
  { account: "root-ca-cert-publisher", build: rootCaController },
  { account: "runtime-class-publisher", build: runtimeClassController },
  { account: "certificate-controller", build: csrApprovingController },
  { account: "certificate-controller", build: csrSigningController },
  { account: "certificate-controller", build: csrCleanerController },
  { account: "kube-apiserver-serving-clustertrustbundle-publisher", build: servingTrustBundleController },
  { account: "podcertificaterequestcleaner", build: podCertificateRequestCleaner },
  { account: undefined, build: serviceAccountTokenController },
  { account: "token-cleaner", build: tokenCleanerController },
  { account: "generic-garbage-collector", build: garbageCollector },
  { account: "node-controller", build: nodeLifecycleController },
  { account: "node-controller", build: taintEvictionController },
  { account: "node-controller", build: nodeFailoverController },
  { account: "node-controller", build: successorGateController },
  { account: "node-controller", build: machinesOffController },
  { account: "node-controller", build: witnessRosterController },
  { account: "pod-garbage-collector", build: podGarbageCollector },
  { account: "resource-claim-controller", build: podClaimsController },
  { account: "resource-claim-controller", build: claimReleaseController },
  { account: "device-taint-eviction-controller", build: deviceTaintEvictionController },
  { account: "disruption-controller", build: disruptionController },
  { account: "clusterrole-aggregation-controller", build: roleAggregationController },
  { account: "pvc-protection-controller", build: claimProtectionController },
  { account: "pvc-protection-controller", build: claimUsageController },
  { account: "storage-version-migrator-controller", build: storageVersionMigrator },
  { account: "pv-protection-controller", build: volumeProtectionController },
  { account: "volumeattributesclass-protection-controller", build: volumeAttributesClassProtectionController },
  {
    account: "cronjob-controller",
    build: deferred(
      "cronjob",
      [resourceRefs.cronJobs, resourceRefs.jobs],
      async () => (await import("./controllers/cron-job.ts")).cronJobController,
    ),
  },
  {
    account: "validatingadmissionpolicy-status-controller",
    build: deferred(
      "validatingadmissionpolicy-status",
      [resourceRefs.validatingAdmissionPolicies],
      async () => (await import("./controllers/policy-status.ts")).policyStatusController,
    ),
  },
  {
    account: "resourcequota-controller",
    build: deferred(
      "resource-quota",
      [
        resourceRefs.resourceQuotas,
        resourceRefs.pods,
        resourceRefs.services,
        resourceRefs.persistentVolumeClaims,
        resourceRefs.resourceClaims,
        resourceRefs.deviceClasses,
      ],
      async () => (await import("./controllers/resource-quota.ts")).resourceQuotaController,
    ),
  },
];
