# All that `triarch console` reads through the API. It grants no Secret and no change.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: triarch-console-viewer
rules:
  - apiGroups: [""]
    resources: [nodes, pods, pods/log, events]
    verbs: [get, list, watch]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [get, list, watch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list]
  - apiGroups: [triarch.dev]
    resources: [clusters, hosts, drills]
    verbs: [get, list]
  - nonResourceURLs: [/metrics]
    verbs: [get]
