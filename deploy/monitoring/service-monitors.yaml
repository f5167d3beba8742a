# For kube-prometheus: the store and kube-proxy, for which it has no ServiceMonitors. Its own select the other components.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: triarch-store-metrics
rules:
  - nonResourceURLs: [/metrics/etcd, /metrics/problems]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: triarch-store-metrics
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: triarch-store-metrics }
subjects:
  - { kind: ServiceAccount, name: prometheus-k8s, namespace: monitoring }
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: triarch-store
  namespace: monitoring
spec:
  jobLabel: app.kubernetes.io/name
  namespaceSelector: { matchNames: [kube-system] }
  selector:
    matchLabels: { app.kubernetes.io/name: etcd, app.kubernetes.io/managed-by: triarch }
  endpoints:
    - port: https-metrics
      path: /metrics/etcd
      scheme: https
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig: { caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
    - port: https-metrics
      path: /metrics/problems
      interval: 1m
      scrapeTimeout: 30s
      scheme: https
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig: { caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
      relabelings:
        - { replacement: triarch-problems, targetLabel: job }
---
# Each node runs a kube-proxy, so its targets are the addresses of the operator's kubelet Service with another port.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: triarch-proxy
  namespace: monitoring
spec:
  namespaceSelector: { matchNames: [kube-system] }
  selector:
    matchLabels: { app.kubernetes.io/name: kubelet }
  endpoints:
    - port: https-metrics
      scheme: https
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig: { caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
      relabelings:
        - { sourceLabels: [__address__], regex: "(.+):\\d+", replacement: "$1:10249", targetLabel: __address__ }
        - { replacement: kube-proxy, targetLabel: job }
