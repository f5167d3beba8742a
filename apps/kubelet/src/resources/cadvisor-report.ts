// Cgroup and network statistics under cAdvisor's metric names and labels. Pure.
import type { CgroupStats, CgroupValue, DeviceIo, InterfaceStats, TrafficStats } from "@triarch/machine";
import { familyText, labelText, sampleText, type Family } from "@triarch/telemetry";

/** A container, a pod (`container` is empty) or the machine (`id` is `/`). */
export interface MeasuredCgroup {
  readonly labels: Readonly<Record<"container" | "id" | "image" | "name" | "namespace" | "pod", string>>;
  readonly stats: CgroupStats;
  /** Empty for a container: the network belongs to its pod. */
  readonly interfaces: readonly InterfaceStats[];
  readonly startedAtMs?: number;
}

export interface MachineSample {
  readonly atMs: number;
  readonly cpuCores: number;
  readonly memoryBytes: number;
  readonly cgroups: readonly MeasuredCgroup[];
}

const counter = (name: string, help: string): Family => ({ name: `container_${name}_total`, type: "counter", help });
const gauge = (name: string, help: string): Family => ({ name: `container_${name}`, type: "gauge", help });

const cgroupFamilies: readonly (readonly [CgroupValue, Family])[] = [
  ["cpuUserSeconds", counter("cpu_user_seconds", "CPU time in user mode")],
  ["cpuSystemSeconds", counter("cpu_system_seconds", "CPU time in the kernel")],
  ["memoryBytes", gauge("memory_usage_bytes", "memory in use, including the file cache")],
  ["workingSetBytes", gauge("memory_working_set_bytes", "memory in use, less the inactive file cache")],
  ["rssBytes", gauge("memory_rss", "bytes of anonymous memory")],
  ["cacheBytes", gauge("memory_cache", "bytes of file cache")],
  ["mappedFileBytes", gauge("memory_mapped_file", "bytes of memory-mapped files")],
  ["swapBytes", gauge("memory_swap", "bytes of swap in use")],
  ["memoryLimitBytes", gauge("spec_memory_limit_bytes", "memory limit")],
  ["cpuQuotaMicros", gauge("spec_cpu_quota", "CPU time allowed per period, in microseconds")],
  ["cpuPeriodMicros", gauge("spec_cpu_period", "length of a CPU period, in microseconds")],
  ["oomKills", counter("oom_events", "processes killed for lack of memory")],
  ["threads", gauge("threads", "threads that run in the cgroup")],
];

/** These exist only under a CPU limit. */
const throttlingFamilies: readonly (readonly [CgroupValue, Family])[] = [
  ["cpuPeriods", counter("cpu_cfs_periods", "CPU periods in which the cgroup ran")],
  ["cpuThrottledPeriods", counter("cpu_cfs_throttled_periods", "CPU periods in which the cgroup was throttled")],
  ["cpuThrottledSeconds", counter("cpu_cfs_throttled_seconds", "time for which the cgroup was throttled")],
];

const ioFamilies: readonly (readonly [Exclude<keyof DeviceIo, "device">, Family])[] = [
  ["reads", counter("fs_reads", "reads from the block device")],
  ["writes", counter("fs_writes", "writes to the block device")],
  ["readBytes", counter("fs_reads_bytes", "bytes read from the block device")],
  ["writtenBytes", counter("fs_writes_bytes", "bytes written to the block device")],
];

const trafficNames: readonly (readonly [keyof TrafficStats, string])[] = [
  ["bytes", "bytes"],
  ["packets", "packets"],
  ["errors", "errors"],
  ["dropped", "packets_dropped"],
];

/** A value, with the labels that it has beside those of its cgroup. */
type Point = readonly [value: number | undefined, labels?: Readonly<Record<string, string>>];

/** The content of /metrics/cadvisor. */
export function cadvisorMetrics({ atMs, cpuCores, memoryBytes, cgroups }: MachineSample): string {
  const labelled = cgroups.map((cgroup) => ({ cgroup, common: labelText(cgroup.labels) }));
  const text = (family: Family, pointsOf: (cgroup: MeasuredCgroup) => readonly Point[]): string => {
    const lines = labelled.flatMap(({ cgroup, common }) =>
      pointsOf(cgroup).flatMap(([value, own]) => {
        const labels = own === undefined ? common : `${common},${labelText(own)}`;
        return value === undefined ? [] : [sampleText(family.name, labels, value)];
      }),
    );
    return familyText(family, lines);
  };
  const machine = (name: string, help: string, value: number): string =>
    familyText({ name, type: "gauge", help }, [sampleText(name, "", value)]);
  return [
    machine("machine_cpu_cores", "logical CPUs of the machine", cpuCores),
    machine("machine_memory_bytes", "memory of the machine", memoryBytes),
    text(counter("cpu_usage_seconds", "CPU time"), ({ stats }) => [[stats.cpuSeconds, { cpu: "total" }]]),
    ...cgroupFamilies.map(([key, family]) => text(family, ({ stats }) => [[stats[key]]])),
    ...throttlingFamilies.map(([key, family]) =>
      text(family, ({ stats }) => (stats.cpuQuotaMicros === undefined ? [] : [[stats[key]]])),
    ),
    ...ioFamilies.map(([key, family]) =>
      text(family, ({ stats }) => stats.io.map((io) => [io[key], { device: io.device }])),
    ),
    ...(["receive", "transmit"] as const).flatMap((direction) =>
      trafficNames.map(([key, name]) =>
        text(counter(`network_${direction}_${name}`, `${direction} counter of the interface`), ({ interfaces }) =>
          interfaces.map((link) => [link[direction][key], { interface: link.name }]),
        ),
      ),
    ),
    text(gauge("start_time_seconds", "when the container started"), ({ startedAtMs }) =>
      startedAtMs === undefined ? [] : [[startedAtMs / 1000]],
    ),
    text(gauge("last_seen", "when the cgroup was last read"), () => [[Math.floor(atMs / 1000)]]),
  ].join("");
}
