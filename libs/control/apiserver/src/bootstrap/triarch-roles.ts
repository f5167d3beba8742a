// The default roles and bindings of components that Kubernetes does not have.
import { rosterName } from "@triarch/apimachinery";
import type { RoleTables } from "./role-notation.ts";

export const triarchRoles: RoleTables = {
  roles: {
    "system:triarch:metrics-reader": {
      labels: { "rbac.authorization.k8s.io/aggregate-to-view": "true" },
      rules: ["get list watch | metrics.k8s.io | nodes pods"],
    },
    // What `triarch status` and `triarch forecast` read, except Secrets. Nobody is bound to it.
    "system:triarch:status-reader": {
      rules: [
        "get list | core | configmaps namespaces nodes persistentvolumeclaims persistentvolumes pods replicationcontrollers resourcequotas services",
        "get list | apps | daemonsets deployments replicasets statefulsets",
        "list | batch | jobs",
        "list | coordination.k8s.io | leases",
        "list | networking.k8s.io | ingresses",
        "list | policy | poddisruptionbudgets",
        "list | storage.k8s.io | csidrivers csinodes csistoragecapacities storageclasses",
        "list | resource.k8s.io | deviceclasses devicetaintrules resourceclaims resourceclaimtemplates resourceslices",
        "list | admissionregistration.k8s.io | mutatingwebhookconfigurations validatingwebhookconfigurations",
        "list | rbac.authorization.k8s.io | clusterrolebindings rolebindings",
        "get list | triarch.dev | clusters hosts nodepools",
      ],
    },
    // kube-proxy authorizes the requests to its metrics port, which Kubernetes' does not.
    "system:triarch:kube-proxy-reviews": {
      rules: ["create | authentication.k8s.io | tokenreviews", "create | authorization.k8s.io | subjectaccessreviews"],
    },
    "system:triarch:local-path-provisioner": {
      rules: [
        "create patch | storage.k8s.io | storageclasses",
        "create delete patch update | core | persistentvolumes",
        "delete | core | pods",
        "list | rbac.authorization.k8s.io | clusterrolebindings",
        "patch | core | persistentvolumeclaims persistentvolumeclaims/status",
        "get | core | nodes",
        "create patch update | core events.k8s.io | events",
      ],
    },
    "system:triarch:runtime-class-publisher": { rules: ["create list | node.k8s.io | runtimeclasses"] },
    "kube-system/system:triarch:dns-service-publisher": { rules: ["create | core | services"] },
    "kube-system/system:triarch:dns-config-reader": {
      rules: ["get list watch | core | configmaps | kube-dns coredns-custom"],
    },
    "kube-system/system:triarch:node-failover": {
      rules: [
        "delete get list update | coordination.k8s.io | leases",
        "create | core | configmaps",
        `delete update | core | configmaps | ${rosterName}`,
      ],
    },
  },
  bindings: {
    "system:triarch:kube-proxy-reviews": {
      role: "ClusterRole system:triarch:kube-proxy-reviews",
      subjects: ["User system:kube-proxy"],
    },
    "system:triarch:local-path-provisioner": {
      role: "ClusterRole system:triarch:local-path-provisioner",
      subjects: ["ServiceAccount local-path-provisioner kube-system"],
    },
    "system:triarch:runtime-class-publisher": {
      role: "ClusterRole system:triarch:runtime-class-publisher",
      subjects: ["ServiceAccount runtime-class-publisher kube-system"],
    },
    "kube-system/system:triarch:dns-service-publisher": {
      role: "Role system:triarch:dns-service-publisher",
      subjects: ["ServiceAccount dns-service-publisher kube-system"],
    },
    "kube-system/system:triarch:dns-config-reader": {
      role: "Role system:triarch:dns-config-reader",
      subjects: ["User system:kube-proxy"],
    },
    "kube-system/system:triarch:node-failover": {
      role: "Role system:triarch:node-failover",
      subjects: ["ServiceAccount node-controller kube-system"],
    },
  },
};
