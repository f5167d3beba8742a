import { Counter, exponentialBuckets, Gauge, Histogram, type Registry } from "@triarch/telemetry";

export interface ProxyMetrics {
  readonly syncDuration: Histogram;
  readonly programmingDuration: Histogram;
  readonly lastSync: Gauge;
  readonly failures: Counter;
  readonly commands: Counter;
  readonly rules: Gauge;
  readonly dnsResponses: Counter;
  readonly lostNodes: Gauge;
  readonly brokenPodNetworks: Gauge;
}

/** Registers kube-proxy's metrics. */
export function proxyMetrics(registry: Registry): ProxyMetrics {
  const registers = [registry];
  return {
    syncDuration: new Histogram({
      name: "kubeproxy_sync_proxy_rules_duration_seconds",
      help: "duration of syncs that wrote rules",
      // Kubernetes' bounds, and those of earlier releases.
      buckets: [...exponentialBuckets(0.001, 2, 15), 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 5].sort((a, b) => a - b),
      registers,
    }),
    programmingDuration: new Histogram({
      name: "kubeproxy_network_programming_duration_seconds",
      help: "time from the change of a pod or Service until its rules are in the kernel",
      labelNames: ["ip_family"],
      buckets: [0.25, 0.5, 1, 2, 3, 4, 5, 10, 15, 20, 30, 45, 60, 90, 120, 180, 240, 300],
      registers,
    }),
    lastSync: new Gauge({
      name: "kubeproxy_sync_proxy_rules_last_timestamp_seconds",
      help: "when the rules were last synced",
      labelNames: ["ip_family"],
      registers,
    }),
    failures: new Counter({ name: "kubeproxy_sync_proxy_rules_failures_total", help: "failed syncs", registers }),
    commands: new Counter({
      name: "kubeproxy_iptables_restore_lines_total",
      help: "lines written to iptables-restore",
      registers,
    }),
    rules: new Gauge({
      name: "kubeproxy_rules",
      help: "desired iptables rules",
      labelNames: ["table", "ip_family"],
      registers,
    }),
    lostNodes: new Gauge({ name: "kubeproxy_unreachable_nodes", help: "nodes whose endpoints are avoided", registers }),
    brokenPodNetworks: new Gauge({
      name: "kubeproxy_unreachable_pod_networks",
      help: "nodes that respond, but whose pods are unreachable and avoided",
      registers,
    }),
    dnsResponses: new Counter({
      name: "kubeproxy_dns_responses_total",
      help: "DNS responses by numeric response code",
      labelNames: ["rcode"],
      registers,
    }),
  };
}
