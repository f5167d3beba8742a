import type { ResourceRef } from "./types.ts";

function ref(group: string, version: string, resource: string, kind: string, namespaced = true): ResourceRef {
  return { group, version, resource, kind, namespaced };
}

/** The resources that our own components work with. */
export const resourceRefs = {
  clusterRoles: ref("rbac.authorization.k8s.io", "v1", "clusterroles", "ClusterRole", false),
  clusterTrustBundles: ref("certificates.k8s.io", "v1", "clustertrustbundles", "ClusterTrustBundle", false),
  configMaps: ref("", "v1", "configmaps", "ConfigMap"),
  controllerRevisions: ref("apps", "v1", "controllerrevisions", "ControllerRevision"),
  cronJobs: ref("batch", "v1", "cronjobs", "CronJob"),
  csiDrivers: ref("storage.k8s.io", "v1", "csidrivers", "CSIDriver", false),
  csiNodes: ref("storage.k8s.io", "v1", "csinodes", "CSINode", false),
  customResourceDefinitions: ref(
    "apiextensions.k8s.io",
    "v1",
    "customresourcedefinitions",
    "CustomResourceDefinition",
    false,
  ),
  daemonSets: ref("apps", "v1", "daemonsets", "DaemonSet"),
  deployments: ref("apps", "v1", "deployments", "Deployment"),
  deviceClasses: ref("resource.k8s.io", "v1", "deviceclasses", "DeviceClass", false),
  deviceTaintRules: ref("resource.k8s.io", "v1", "devicetaintrules", "DeviceTaintRule", false),
  endpoints: ref("", "v1", "endpoints", "Endpoints"),
  endpointSlices: ref("discovery.k8s.io", "v1", "endpointslices", "EndpointSlice"),
  events: ref("", "v1", "events", "Event"),
  horizontalPodAutoscalers: ref("autoscaling", "v2", "horizontalpodautoscalers", "HorizontalPodAutoscaler"),
  ingresses: ref("networking.k8s.io", "v1", "ingresses", "Ingress"),
  ipAddresses: ref("networking.k8s.io", "v1", "ipaddresses", "IPAddress", false),
  jobs: ref("batch", "v1", "jobs", "Job"),
  leases: ref("coordination.k8s.io", "v1", "leases", "Lease"),
  namespaces: ref("", "v1", "namespaces", "Namespace", false),
  nodes: ref("", "v1", "nodes", "Node", false),
  persistentVolumeClaims: ref("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim"),
  persistentVolumes: ref("", "v1", "persistentvolumes", "PersistentVolume", false),
  podCertificateRequests: ref("certificates.k8s.io", "v1", "podcertificaterequests", "PodCertificateRequest"),
  podDisruptionBudgets: ref("policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget"),
  pods: ref("", "v1", "pods", "Pod"),
  replicaSets: ref("apps", "v1", "replicasets", "ReplicaSet"),
  replicationControllers: ref("", "v1", "replicationcontrollers", "ReplicationController"),
  resourceClaims: ref("resource.k8s.io", "v1", "resourceclaims", "ResourceClaim"),
  resourceClaimTemplates: ref("resource.k8s.io", "v1", "resourceclaimtemplates", "ResourceClaimTemplate"),
  resourceQuotas: ref("", "v1", "resourcequotas", "ResourceQuota"),
  resourceSlices: ref("resource.k8s.io", "v1", "resourceslices", "ResourceSlice", false),
  runtimeClasses: ref("node.k8s.io", "v1", "runtimeclasses", "RuntimeClass", false),
  secrets: ref("", "v1", "secrets", "Secret"),
  serviceAccounts: ref("", "v1", "serviceaccounts", "ServiceAccount"),
  serviceCidrs: ref("networking.k8s.io", "v1", "servicecidrs", "ServiceCIDR", false),
  services: ref("", "v1", "services", "Service"),
  statefulSets: ref("apps", "v1", "statefulsets", "StatefulSet"),
  storageClasses: ref("storage.k8s.io", "v1", "storageclasses", "StorageClass", false),
  storageVersionMigrations: ref(
    "storagemigration.k8s.io",
    "v1",
    "storageversionmigrations",
    "StorageVersionMigration",
    false,
  ),
  validatingAdmissionPolicies: ref(
    "admissionregistration.k8s.io",
    "v1",
    "validatingadmissionpolicies",
    "ValidatingAdmissionPolicy",
    false,
  ),
  volumeAttachments: ref("storage.k8s.io", "v1", "volumeattachments", "VolumeAttachment", false),
  volumeAttributesClasses: ref("storage.k8s.io", "v1", "volumeattributesclasses", "VolumeAttributesClass", false),
} as const satisfies Readonly<Record<string, ResourceRef>>;

/** `/api/v1/namespaces/NS/pods/NAME/SUBRESOURCE`, each part only where given. */
export function resourcePath(
  resource: ResourceRef,
  where: { readonly namespace?: string | undefined; readonly name?: string; readonly subresource?: string | undefined },
): string {
  const root = resource.group === "" ? `/api/${resource.version}` : `/apis/${resource.group}/${resource.version}`;
  let path = root;
  if (resource.namespaced && where.namespace !== undefined)
    path += `/namespaces/${encodeURIComponent(where.namespace)}`;
  path += `/${resource.resource}`;
  if (where.name !== undefined) path += `/${encodeURIComponent(where.name)}`;
  if (where.subresource !== undefined) path += `/${where.subresource}`;
  return path;
}

export function apiVersionOf(resource: ResourceRef): string {
  return resource.group === "" ? resource.version : `${resource.group}/${resource.version}`;
}
