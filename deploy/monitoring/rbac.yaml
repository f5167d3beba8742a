# The service account of a Prometheus that scrapes triarch. It can discover targets and read metrics, and nothing else.
apiVersion: v1
kind: Namespace
metadata:
  name: monitoring
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: prometheus
  namespace: monitoring
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: triarch-prometheus
rules:
  - apiGroups: [""]
    resources: [endpoints, nodes, pods, services]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [nodes/metrics]
    verbs: [get]
  - nonResourceURLs: [/metrics, /metrics/etcd, /metrics/problems, /metrics/slis]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: triarch-prometheus
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: triarch-prometheus }
subjects:
  - { kind: ServiceAccount, name: prometheus, namespace: monitoring }
