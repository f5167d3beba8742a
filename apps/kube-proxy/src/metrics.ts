import { Counter, Gauge, Histogram, type Registry } from "@triarch/telemetry";

export interface ProxyMetrics {
  readonly syncDuration: Histogram;
  readonly failures: Counter;
  readonly commands: Counter;
  readonly rules: Gauge;
  readonly dnsResponses: Counter;
}

/** Registers kube-proxy's metrics. */
export function proxyMetrics(registry: Registry): ProxyMetrics {
  const registers = [registry];
  return {
    syncDuration: new Histogram({
      name: "kubeproxy_sync_proxy_rules_duration_seconds",
      help: "duration of syncs that wrote rules",
      buckets: [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 5],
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
    dnsResponses: new Counter({
      name: "kubeproxy_dns_responses_total",
      help: "DNS responses by numeric response code",
      labelNames: ["rcode"],
      registers,
    }),
  };
}
