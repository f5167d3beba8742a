// Every controller of the manager. Their order means nothing.
import { resourceRefs } from "@triarch/client";
import type { ControllerFactory } from "./controller.ts";
import { deploymentController } from "./controllers/deployment.ts";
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
import { roleAggregationController } from "./controllers/role-aggregation.ts";
import { rootCaController } from "./controllers/root-ca.ts";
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
import { localPathProvisioner } from "./controllers/local-path.ts";
import { ephemeralVolumeController } from "./controllers/ephemeral-volume.ts";
import { taintEvictionController } from "./controllers/taint-eviction.ts";
import { csrApprovingController, csrCleanerController, csrSigningController } from "./credentials/csr-controllers.ts";
import { serviceAccountTokenController, tokenCleanerController } from "./credentials/token-controllers.ts";
import { deferred } from "./toolkit/deferred.ts";

export const controllers: readonly ControllerFactory[] = [
  deploymentController,
  replicaSetController,
  ephemeralVolumeController,
  localPathProvisioner,
  volumeBinder,
  autoscalerController,
  jobController,
  jobOrphanController,
  jobTtlController,
  statefulSetController,
  daemonSetController,
  replicationController,
  endpointSliceController,
  endpointSliceMirroringController,
  nodeIpamController,
  loadBalancerController,
  endpointsController,
  namespaceController,
  serviceAccountController,
  rootCaController,
  csrApprovingController,
  csrSigningController,
  csrCleanerController,
  serviceAccountTokenController,
  tokenCleanerController,
  garbageCollector,
  nodeLifecycleController,
  taintEvictionController,
  podGarbageCollector,
  disruptionController,
  roleAggregationController,
  claimProtectionController,
  volumeProtectionController,
  volumeAttributesClassProtectionController,
  deferred(
    "cronjob",
    [resourceRefs.cronJobs, resourceRefs.jobs],
    async () => (await import("./controllers/cron-job.ts")).cronJobController,
  ),
  deferred(
    "validatingadmissionpolicy-status",
    [resourceRefs.validatingAdmissionPolicies],
    async () => (await import("./controllers/policy-status.ts")).policyStatusController,
  ),
  deferred(
    "resource-quota",
    [resourceRefs.resourceQuotas, resourceRefs.pods, resourceRefs.services, resourceRefs.persistentVolumeClaims],
    async () => (await import("./controllers/resource-quota.ts")).resourceQuotaController,
  ),
];
