# Values for the chart kube-prometheus-stack; see docs/guides/monitoring.md.
# The chart's own Services select the control plane's pods. triarch's components are not pods, so the ServiceMonitors
# select the Services that triarch keeps in kube-system. Every alert rule of the chart stays on.
kubeControllerManager:
  service: { enabled: false }
  serviceMonitor:
    selector:
      matchLabels: { app.kubernetes.io/name: kube-controller-manager, app.kubernetes.io/managed-by: triarch }
    jobLabel: app.kubernetes.io/name
    port: https-metrics
    insecureSkipVerify: false

kubeScheduler:
  service: { enabled: false }
  serviceMonitor:
    selector:
      matchLabels: { app.kubernetes.io/name: kube-scheduler, app.kubernetes.io/managed-by: triarch }
    jobLabel: app.kubernetes.io/name
    port: https-metrics
    insecureSkipVerify: false

# The API's port serves the store's metrics, so Prometheus needs no certificate that could read the data.
kubeEtcd:
  service: { enabled: false }
  serviceMonitor:
    selector:
      matchLabels: { app.kubernetes.io/name: etcd, app.kubernetes.io/managed-by: triarch }
    jobLabel: app.kubernetes.io/name
    port: https-metrics
    scheme: https
    caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
    relabelings:
      - { action: replace, targetLabel: __metrics_path__, replacement: /metrics/etcd }

prometheus:
  additionalRulesForClusterRole:
    - nonResourceURLs: [/metrics/etcd, /metrics/problems]
      verbs: [get]
  # What `triarch status` finds wrong.
  additionalServiceMonitors:
    - name: triarch-problems
      namespaceSelector: { matchNames: [kube-system] }
      selector:
        matchLabels: { app.kubernetes.io/name: etcd, app.kubernetes.io/managed-by: triarch }
      endpoints:
        - port: https-metrics
          path: /metrics/problems
          interval: 1m
          scrapeTimeout: 30s
          scheme: https
          bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
          tlsConfig: { caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
          relabelings:
            - { action: replace, targetLabel: job, replacement: triarch-problems }

# Each node runs a kube-proxy, so its targets are the addresses of the operator's kubelet Service with another port.
kubeProxy:
  service: { enabled: false }
  serviceMonitor:
    selector:
      matchLabels: { app.kubernetes.io/name: kubelet }
    port: https-metrics
    https: true
    relabelings:
      - action: replace
        sourceLabels: [__address__]
        regex: (.+):\d+
        targetLabel: __address__
        replacement: $1:10249
      - { action: replace, targetLabel: job, replacement: kube-proxy }

kubelet:
  serviceMonitor:
    insecureSkipVerify: false

# kube-proxy serves cluster DNS, and reports kubeproxy_dns_responses_total. Turn this on if you install CoreDNS.
coreDns:
  enabled: false
