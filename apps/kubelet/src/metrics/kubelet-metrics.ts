// What the kubelet measures about its own work, under the names and buckets of Kubernetes' kubelet.
import type { Clock } from "@triarch/base";
import type { NodeRuntime } from "@triarch/cri";
import type { PodCgroups } from "@triarch/machine";
import { Counter, exponentialBuckets, Histogram, type Registry } from "@triarch/telemetry";
import { PodMetrics, probeMetrics, type PodFamilies } from "./pod-metrics.ts";
import { timedCalls } from "./timed-calls.ts";

const defaultBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
const podStartBuckets = [
  0.5, 1, 2, 3, 4, 5, 6, 8, 10, 20, 30, 45, 60, 120, 180, 240, 300, 360, 480, 600, 900, 1200, 1800, 2700, 3600,
];

/** The `operation_type` of each measured method. Streams last as long as their client wants, and are not measured. */
const runtimeOperations = {
  version: "version",
  createSandbox: "run_podsandbox",
  removeSandbox: "remove_podsandbox",
  getPod: "podsandbox_status",
  listPods: "list_podsandbox",
  createContainer: "create_container",
  startContainer: "start_container",
  stopContainer: "stop_container",
  removeContainer: "remove_container",
  updateContainer: "update_container",
  exec: "exec_sync",
  usage: "list_container_stats",
  imageId: "image_status",
  imageInfo: "image_status",
  pullImage: "pull_image",
  removeImage: "remove_image",
} as const;

export class KubeletMetrics {
  readonly #clock: Clock;
  readonly #families: ReturnType<typeof register>;
  readonly #pods = new Set<PodMetrics>();
  readonly #startedAtMs: number;
  #lastRelistMs: number | undefined;

  constructor(registry: Registry, clock: Clock) {
    this.#clock = clock;
    this.#families = register(registry);
    this.#startedAtMs = clock.nowMs();
  }

  measureRuntime(runtime: NodeRuntime): NodeRuntime {
    const { operations, operationErrors, operationDuration } = this.#families;
    return timedCalls(runtime, runtimeOperations, this.#clock, ({ operation, seconds, failed }) => {
      const labels = { operation_type: operation };
      operations.inc(labels);
      operationErrors.inc(labels, Number(failed));
      operationDuration.observe(labels, seconds);
    });
  }

  measureCgroups(cgroups: PodCgroups): PodCgroups {
    return timedCalls(cgroups, { apply: "update", remove: "destroy" }, this.#clock, ({ operation, seconds }) =>
      this.#families.cgroupDuration.observe({ operation_type: operation }, seconds),
    );
  }

  /** @returns a function to call when the relist has finished */
  relistStarted(): () => void {
    const { relistInterval, relistDuration } = this.#families;
    const startedMs = this.#clock.monotonicMs();
    if (this.#lastRelistMs !== undefined) relistInterval.observe((startedMs - this.#lastRelistMs) / 1000);
    this.#lastRelistMs = startedMs;
    return () => relistDuration.observe((this.#clock.monotonicMs() - startedMs) / 1000);
  }

  evicted(signal: string): void {
    this.#families.evictions.inc({ eviction_signal: signal });
  }

  /** The metrics of one pod's worker. They exist until `close`. */
  forPod(): PodMetrics {
    const pod: PodMetrics = new PodMetrics({
      families: this.#families,
      clock: this.#clock,
      kubeletStartedAtMs: this.#startedAtMs,
      onClose: () => this.#pods.delete(pod),
    });
    this.#pods.add(pod);
    return pod;
  }

  /** The content of /metrics/probes. */
  probesText(): string {
    return probeMetrics([...this.#pods].flatMap((pod) => pod.probes()));
  }
}

function register(registry: Registry) {
  const options = (name: string, help: string, labelNames: readonly string[]) => ({
    name: `kubelet_${name}`,
    help,
    labelNames,
    registers: [registry],
  });
  const counter = (name: string, help: string, ...labelNames: string[]): Counter =>
    new Counter(options(name, help, labelNames));
  const histogram = (name: string, help: string, buckets: number[], ...labelNames: string[]): Histogram =>
    new Histogram({ ...options(name, help, labelNames), buckets });
  const type = "operation_type";
  const pods: PodFamilies = {
    podStartDuration: histogram(
      "pod_start_duration_seconds",
      "time from first seeing a pod until it runs",
      podStartBuckets,
    ),
    workerDuration: histogram("pod_worker_duration_seconds", "duration of an operation on a pod", defaultBuckets, type),
    startedContainers: counter("started_containers_total", "containers started", "container_type"),
    terminatedContainers: counter(
      "terminated_containers_total",
      "containers that exited",
      "container_type",
      "exit_code",
      "reason",
    ),
  };
  return {
    ...pods,
    operations: counter("runtime_operations_total", "calls to the container runtime", type),
    operationErrors: counter("runtime_operations_errors_total", "calls to the container runtime that failed", type),
    operationDuration: histogram(
      "runtime_operations_duration_seconds",
      "duration of calls to the container runtime",
      exponentialBuckets(0.005, 2.5, 14),
      type,
    ),
    cgroupDuration: histogram(
      "cgroup_manager_duration_seconds",
      "duration of changes to pod cgroups",
      defaultBuckets,
      type,
    ),
    relistDuration: histogram("pleg_relist_duration_seconds", "time to list the runtime's pods", defaultBuckets),
    relistInterval: histogram("pleg_relist_interval_seconds", "time between lists of the runtime's pods", [
      ...defaultBuckets,
      15,
      30,
      60,
    ]),
    evictions: counter("evictions", "pods evicted because the node was low on a resource", "eviction_signal"),
  };
}
