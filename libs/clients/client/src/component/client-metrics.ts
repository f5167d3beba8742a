import { Counter, Gauge, Histogram, type Registry } from "@triarch/telemetry";
import type { BalancedKubeClient } from "../kube-client.ts";
import type { ClientObserver } from "../http-client.ts";

/** The metrics of a component's API clients, under client-go's names where it has them. */
export function clientMetrics(registry: Registry, clients: readonly BalancedKubeClient[]): ClientObserver {
  const registers = [registry];
  const labelNames = ["code", "host", "method"];
  const requests = new Counter({
    name: "rest_client_requests_total",
    help: "HTTP requests sent",
    labelNames,
    registers,
  });
  const retries = new Counter({
    name: "rest_client_request_retries_total",
    help: "HTTP requests that were retries",
    labelNames,
    registers,
  });
  const duration = new Histogram({
    name: "rest_client_request_duration_seconds",
    help: "request latency, including the wait for a connection",
    labelNames: ["host", "verb"],
    buckets: [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2, 4, 8, 15, 30, 60],
    registers,
  });
  const throttled = new Counter({
    name: "triarch_client_retries_throttled_total",
    help: "retries delayed by the retry budget",
    registers,
  });
  new Gauge({
    name: "triarch_client_master_healthy",
    help: "1 while the server receives new requests, otherwise 0",
    labelNames: ["host"],
    registers,
    collect() {
      this.reset();
      for (const { url, healthy } of clients.flatMap((client) => client.servers()))
        this.set({ host: hostOf(url) }, Number(healthy));
    },
  });
  return {
    attempted({ url, method, statusCode, durationMs, isRetry }) {
      const labels = { code: statusCode ?? "<error>", host: hostOf(url), method };
      requests.inc(labels);
      if (isRetry) retries.inc(labels);
      duration.observe({ host: labels.host, verb: method }, durationMs / 1_000);
    },
    retryThrottled: () => throttled.inc(),
  };
}

function hostOf(url: string): string {
  return url.split("/")[2] ?? url;
}
