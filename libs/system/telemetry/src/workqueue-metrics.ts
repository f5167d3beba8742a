// Workqueue metrics under client-go's names, so that existing dashboards work.
import { Counter, Gauge, Histogram, type Registry } from "./metrics.ts";

/** What a workqueue reports about its keys. */
export interface WorkQueueMetrics {
  added(): void;
  started(waitedSeconds: number): void;
  finished(workedSeconds: number): void;
  retried(): void;
}

const buckets = [1e-8, 1e-7, 1e-6, 1e-5, 1e-4, 0.001, 0.01, 0.1, 1, 10, 100];
const families = new WeakMap<Registry, ReturnType<typeof register>>();

/** The metrics of the queue called `name`. Any number of queues may share a registry. */
export function workQueueMetrics(registry: Registry, name: string): WorkQueueMetrics {
  const family = families.get(registry) ?? register(registry);
  families.set(registry, family);
  const labels = { name };
  return {
    added() {
      family.adds.inc(labels);
      family.depth.inc(labels);
    },
    started(seconds) {
      family.depth.dec(labels);
      family.waited.observe(labels, seconds);
    },
    finished: (seconds) => family.worked.observe(labels, seconds),
    retried: () => family.retries.inc(labels),
  };
}

function register(registry: Registry) {
  const metric = (name: string, help: string) => ({ name, help, labelNames: ["name"], registers: [registry] });
  return {
    adds: new Counter(metric("workqueue_adds_total", "keys added")),
    retries: new Counter(metric("workqueue_retries_total", "keys requeued after a failure")),
    depth: new Gauge(metric("workqueue_depth", "keys waiting for a worker")),
    waited: new Histogram({
      ...metric("workqueue_queue_duration_seconds", "time until a worker takes a key"),
      buckets,
    }),
    worked: new Histogram({ ...metric("workqueue_work_duration_seconds", "time to process a key"), buckets }),
  };
}
