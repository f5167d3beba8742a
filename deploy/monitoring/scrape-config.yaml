# Configuration of a Prometheus in a pod, with the service account of rbac.yaml. Jobs and labels are those that the rules
# and dashboards of kube-prometheus and etcd select.
global:
  scrape_interval: 30s
  evaluation_interval: 30s
rule_files: [/etc/prometheus/*.rules.yaml]
scrape_configs:
  - job_name: apiserver
    scheme: https
    authorization: &token { credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token }
    tls_config: &ca { ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt }
    kubernetes_sd_configs:
      - role: endpoints
        namespaces: { names: [default] }
    relabel_configs:
      - { action: keep, source_labels: [__meta_kubernetes_service_name], regex: kubernetes }

  - job_name: etcd
    scheme: https
    metrics_path: /metrics/etcd
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: &servers
      - role: endpoints
        namespaces: { names: [kube-system] }
    relabel_configs:
      - { action: keep, source_labels: [__meta_kubernetes_service_name], regex: triarch-store }

  - job_name: triarch-problems
    scheme: https
    metrics_path: /metrics/problems
    scrape_interval: 1m
    scrape_timeout: 30s
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: *servers
    relabel_configs:
      - { action: keep, source_labels: [__meta_kubernetes_service_name], regex: triarch-store }

  - job_name: kube-scheduler
    scheme: https
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: *servers
    relabel_configs:
      - { action: keep, source_labels: [__meta_kubernetes_service_name], regex: triarch-scheduler }

  - job_name: kube-controller-manager
    scheme: https
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: *servers
    relabel_configs:
      - { action: keep, source_labels: [__meta_kubernetes_service_name], regex: triarch-controller-manager }

  - job_name: kube-proxy
    scheme: https
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: &nodes
      - role: node
    relabel_configs:
      - { source_labels: [__address__], regex: "(.+):\\d+", replacement: "$1:10249", target_label: __address__ }

  - job_name: kubelet
    scheme: https
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: *nodes
    honor_labels: true
    relabel_configs: &kubelet
      - { source_labels: [__meta_kubernetes_node_name], target_label: node }
      - { source_labels: [__metrics_path__], target_label: metrics_path }
      - { replacement: kubelet, target_label: job }

  - job_name: kubelet-cadvisor
    scheme: https
    metrics_path: /metrics/cadvisor
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: *nodes
    honor_labels: true
    relabel_configs: *kubelet

  - job_name: kubelet-probes
    scheme: https
    metrics_path: /metrics/probes
    authorization: *token
    tls_config: *ca
    kubernetes_sd_configs: *nodes
    honor_labels: true
    relabel_configs: *kubelet
