import { Counter, exponentialBuckets, Gauge, Histogram, type Registry } from "@triarch/telemetry";
import type { SchedulingQueue } from "./scheduling-queue.ts";

export type SchedulerMetrics = ReturnType<typeof createMetrics>;

/** Registers the scheduler's metrics, under kube-scheduler's names where it has them. */
export function createMetrics(registry: Registry, queue: SchedulingQueue) {
  const named = (name: string, help: string) => ({ name: `scheduler_${name}`, help, registers: [registry] });
  // kube-scheduler's bounds, and those of earlier releases.
  const buckets = [...exponentialBuckets(0.001, 2, 15), 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5].sort((a, b) => a - b);
  new Gauge({
    ...named("pending_pods", "Pending pods, by queue"),
    labelNames: ["queue"],
    collect() {
      for (const name of ["active", "backoff", "unschedulable"] as const)
        this.set({ queue: name }, queue.lengths[name]);
    },
  });
  return {
    attempts: new Counter({
      ...named("schedule_attempts_total", "Scheduling attempts, by result"),
      labelNames: ["result"],
    }),
    attemptDuration: new Histogram({
      ...named("scheduling_attempt_duration_seconds", "Duration of a decision and its writes"),
      buckets,
    }),
    algorithmDuration: new Histogram({
      ...named("scheduling_algorithm_duration_seconds", "Duration of a decision"),
      buckets,
    }),
    podDuration: new Histogram({
      ...named("pod_scheduling_sli_duration_seconds", "Time from a pod's first attempt until it is bound"),
      labelNames: ["attempts"],
      buckets: exponentialBuckets(0.01, 2, 20),
    }),
    victims: new Histogram({
      ...named("preemption_victims", "Victims per preemption"),
      buckets: [1, 2, 4, 8, 16, 32, 64],
    }),
    droppedEvents: new Counter(named("dropped_events_total", "Events dropped because the backlog was full")),
  };
}
