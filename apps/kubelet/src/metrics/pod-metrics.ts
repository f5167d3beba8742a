// The measurements of one pod's worker: its start, its containers' starts and exits, its operations and its probes.
import type { Pod, PodStatus } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { ContainerRecord } from "@triarch/cri";
import { Buckets, familyText, labelText, sampleText, type Counter, type Histogram } from "@triarch/telemetry";
import { uidOf } from "../model/pod-containers.ts";

const probeBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export interface PodFamilies {
  readonly podStartDuration: Histogram;
  readonly workerDuration: Histogram;
  readonly startedContainers: Counter;
  readonly terminatedContainers: Counter;
}

export interface ProbeObservation {
  readonly container: string;
  readonly kind: string;
  readonly result: "successful" | "failed" | "unknown";
  readonly seconds: number;
}

export interface ProbeSeries {
  readonly labels: string;
  readonly podUid: string;
  readonly results: Map<string, number>;
  readonly duration: Buckets;
}

interface PodMetricsOptions {
  readonly families: PodFamilies;
  readonly clock: Clock;
  /** Starts and exits before this time were counted by an earlier kubelet. */
  readonly kubeletStartedAtMs: number;
  readonly onClose: () => void;
}

export class PodMetrics {
  readonly #options: PodMetricsOptions;
  readonly #firstSeenMs: number;
  /** By container name and kind of probe. */
  readonly #probes = new Map<string, ProbeSeries>();
  /** The last observed state of each container that the runtime still has, by id. */
  #states = new Map<string, ContainerRecord["state"]["kind"]>();
  #hasStarted = false;

  constructor(options: PodMetricsOptions) {
    this.#options = options;
    this.#firstSeenMs = options.clock.monotonicMs();
  }

  /** @param pod with the status that it had before `status` */
  observe(pod: Pod, status: PodStatus, containers: readonly ContainerRecord[]): void {
    const { families, clock } = this.#options;
    const wasPending = (pod.status?.phase ?? "Pending") === "Pending";
    if (!this.#hasStarted && wasPending && status.phase === "Running") {
      families.podStartDuration.observe((clock.monotonicMs() - this.#firstSeenMs) / 1000);
    }
    this.#hasStarted ||= status.phase === "Running";
    for (const container of containers) this.#count(pod, container);
    this.#states = new Map(containers.map(({ id, state }) => [id, state.kind]));
  }

  /** @returns a function to call when the operation has finished */
  operationStarted(isTerminating: boolean): () => void {
    const { families, clock } = this.#options;
    const labels = { operation_type: isTerminating ? "kill" : this.#hasStarted ? "sync" : "create" };
    const startedMs = clock.monotonicMs();
    return () => families.workerDuration.observe(labels, (clock.monotonicMs() - startedMs) / 1000);
  }

  probed(pod: Pod, { container, kind, result, seconds }: ProbeObservation): void {
    const key = `${kind} ${container}`;
    let series = this.#probes.get(key);
    if (series === undefined) {
      const { namespace = "", name = "" } = pod.metadata ?? {};
      const labels = labelText({ container, namespace, pod: name, probe_type: kind });
      series = { labels, podUid: uidOf(pod), results: new Map(), duration: new Buckets(probeBuckets) };
      this.#probes.set(key, series);
    }
    series.results.set(result, (series.results.get(result) ?? 0) + 1);
    series.duration.observe(seconds);
  }

  probes(): readonly ProbeSeries[] {
    return [...this.#probes.values()];
  }

  close(): void {
    this.#options.onClose();
  }

  #count(pod: Pod, { id, name, state }: ContainerRecord): void {
    const { families, kubeletStartedAtMs } = this.#options;
    const before = this.#states.get(id) ?? "created";
    if (state.kind === before || state.kind === "created") return;
    const labels = { container_type: containerType(pod, name) };
    if (before === "created" && state.startedAtMs >= kubeletStartedAtMs) families.startedContainers.inc(labels);
    if (state.kind === "exited" && state.finishedAtMs >= kubeletStartedAtMs) {
      families.terminatedContainers.inc({ ...labels, exit_code: state.exitCode, reason: state.reason });
    }
  }
}

function containerType({ spec }: Pod, name: string): string {
  if (spec?.initContainers?.some((container) => container.name === name) === true) return "init_container";
  if (spec?.ephemeralContainers?.some((container) => container.name === name) === true) return "ephemeral_container";
  return "container";
}

/** The text of /metrics/probes. @param all oldest pod first */
export function probeMetrics(all: readonly ProbeSeries[]): string {
  const total = { name: "prober_probe_total", type: "counter", help: "probes, by result" } as const;
  const duration = { name: "prober_probe_duration_seconds", type: "histogram", help: "duration of probes" } as const;
  const counts = all.flatMap(({ labels, podUid, results }) =>
    [...results].map(([result, count]) =>
      sampleText(total.name, `${labels},${labelText({ pod_uid: podUid, result })}`, count),
    ),
  );
  // Durations have no uid, so a pod that is still stopping gives way to its successor of the same name.
  const newest = new Map(all.map((series) => [series.labels, series.duration]));
  const durations = [...newest].map(([labels, buckets]) => buckets.text(duration.name, labels));
  return familyText(total, counts) + familyText(duration, durations);
}
