// The counters of a cgroup (v1 or v2) and of a network namespace. A value that the kernel does not report is undefined.
// Reads are synchronous, because these files are in memory.
import { dirname, join } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";

/** A cgroup's path in each hierarchy, by controller. The unified hierarchy has the key "". */
export type CgroupPaths = ReadonlyMap<string, string>;

export interface DeviceIo {
  /** Such as `/dev/sda`. */
  readonly device: string;
  readonly reads: number | undefined;
  readonly writes: number | undefined;
  readonly readBytes: number | undefined;
  readonly writtenBytes: number | undefined;
}

export type CgroupValue =
  | "cpuSeconds"
  | "cpuUserSeconds"
  | "cpuSystemSeconds"
  | "cpuQuotaMicros"
  | "cpuPeriodMicros"
  | "cpuPeriods"
  | "cpuThrottledPeriods"
  | "cpuThrottledSeconds"
  | "memoryBytes"
  | "workingSetBytes"
  | "rssBytes"
  | "cacheBytes"
  | "mappedFileBytes"
  | "swapBytes"
  | "memoryLimitBytes"
  | "oomKills"
  | "threads";

export type CgroupStats = Readonly<Record<CgroupValue, number | undefined>> & { readonly io: readonly DeviceIo[] };

const legacyControllers = ["cpu", "cpuacct", "memory", "blkio", "pids"];
/** The unit of cpuacct.stat, which Linux fixes on every architecture that we support. */
const ticksPerSecond = 100;
/** cgroup v1 reports "no limit" as the largest number of pages. */
const unlimitedBytes = 2 ** 62;

/** Reads from the files below `root`, which tests replace. */
export class KernelStats {
  readonly #platform: Platform;
  readonly #root: string;

  constructor({ platform, root = "/" }: WithPlatform & { readonly root?: string | undefined }) {
    this.#platform = platform;
    this.#root = root;
  }

  /**
   * The cgroup of a container. An init system in it may have moved the process into a child cgroup.
   * @returns undefined unless the process belongs to the container: a pid can be reused
   */
  containerCgroup(pid: number, containerId: string): CgroupPaths | undefined {
    const paths = new Map<string, string>();
    for (const [, controllers = "", path = ""] of this.#text(`proc/${pid}/cgroup`).matchAll(/^\d+:([^:\n]*):(.*)$/gm)) {
      const segments = path.split("/");
      const own = segments.findIndex((segment) => segment.includes(containerId));
      if (own < 0) continue;
      for (const controller of controllers.split(",")) paths.set(controller, segments.slice(0, own + 1).join("/"));
    }
    return paths.size === 0 ? undefined : paths;
  }

  rootCgroup(): CgroupPaths {
    const isUnified = this.#text("sys/fs/cgroup/cgroup.controllers") !== "";
    return new Map((isUnified ? [""] : legacyControllers).map((controller) => [controller, "/"]));
  }

  /** Every value is undefined once the cgroup is gone. */
  cgroup(paths: CgroupPaths): CgroupStats {
    const isLegacy = paths.has("memory");
    const read = (file: string): string => {
      const controller = isLegacy ? file.slice(0, file.indexOf(".")) : "";
      const path = paths.get(controller);
      return path === undefined ? "" : this.#text(join("sys/fs/cgroup", controller, path, file));
    };
    const deviceName = (numbers: string): string => {
      const name = /^DEVNAME=(.+)$/m.exec(this.#text(`sys/dev/block/${numbers}/uevent`))?.[1];
      return name === undefined ? numbers : `/dev/${name}`;
    };
    const stats = isLegacy ? legacyStats(read) : unifiedStats(read);
    return { ...stats, io: stats.io.map((io) => ({ ...io, device: deviceName(io.device) })) };
  }

  /** The interfaces in the network namespace of a process, without loopback. */
  interfaces(pid: number): readonly InterfaceStats[] {
    return [...this.#text(`proc/${pid}/net/dev`).matchAll(/^ *([^\s:]+): *([\d ]+)$/gm)]
      .filter(([, name]) => name !== "lo")
      .map(([, name = "", counters = ""]) => {
        const columns = counters.trim().split(/ +/).map(Number);
        return { name, receive: directionAt(columns, 0), transmit: directionAt(columns, 8) };
      });
  }

  #text(path: string): string {
    try {
      return this.#platform.files.readFileSync(join(this.#root, path), "utf8");
    } catch {
      return ""; // The controller is off, or the container has exited.
    }
  }
}

export interface TrafficStats {
  readonly bytes: number | undefined;
  readonly packets: number | undefined;
  readonly errors: number | undefined;
  readonly dropped: number | undefined;
}

export interface InterfaceStats {
  readonly name: string;
  readonly receive: TrafficStats;
  readonly transmit: TrafficStats;
}

export function parentCgroup(paths: CgroupPaths): CgroupPaths {
  return new Map([...paths].map(([controller, path]) => [controller, dirname(path)]));
}

/** The path that identifies a cgroup in metrics. */
export function cgroupName(paths: CgroupPaths): string {
  return paths.get("memory") ?? paths.get("") ?? "";
}

function directionAt(columns: readonly number[], offset: number): TrafficStats {
  const [bytes, packets, errors, dropped] = columns.slice(offset);
  return { bytes, packets, errors, dropped };
}

function unifiedStats(read: (file: string) => string): CgroupStats {
  const [cpu, memory] = [read("cpu.stat"), read("memory.stat")];
  const [quota = "", period = ""] = read("cpu.max").split(" ");
  const memoryBytes = numberOf(read("memory.current"));
  const io = [...read("io.stat").matchAll(/^(\d+:\d+) (.+)$/gm)].map(([, device = "", fields = ""]) => {
    const lines = fields.replaceAll(" ", "\n").replaceAll("=", " ");
    const [reads, writes, readBytes, writtenBytes] = ["rios", "wios", "rbytes", "wbytes"].map((key) =>
      valueOf(lines, key),
    );
    return { device, reads, writes, readBytes, writtenBytes };
  });
  return {
    cpuSeconds: divided(valueOf(cpu, "usage_usec"), 1e6),
    cpuUserSeconds: divided(valueOf(cpu, "user_usec"), 1e6),
    cpuSystemSeconds: divided(valueOf(cpu, "system_usec"), 1e6),
    cpuQuotaMicros: numberOf(quota),
    cpuPeriodMicros: numberOf(period),
    cpuPeriods: valueOf(cpu, "nr_periods"),
    cpuThrottledPeriods: valueOf(cpu, "nr_throttled"),
    cpuThrottledSeconds: divided(valueOf(cpu, "throttled_usec"), 1e6),
    memoryBytes,
    workingSetBytes: workingSet(memoryBytes, valueOf(memory, "inactive_file")),
    rssBytes: valueOf(memory, "anon"),
    cacheBytes: valueOf(memory, "file"),
    mappedFileBytes: valueOf(memory, "file_mapped"),
    swapBytes: numberOf(read("memory.swap.current")),
    memoryLimitBytes: numberOf(read("memory.max")),
    oomKills: valueOf(read("memory.events"), "oom_kill"),
    threads: numberOf(read("pids.current")),
    io,
  };
}

function legacyStats(read: (file: string) => string): CgroupStats {
  const [cpu, ticks, memory] = [read("cpu.stat"), read("cpuacct.stat"), read("memory.stat")];
  const memoryBytes = numberOf(read("memory.usage_in_bytes"));
  const limitBytes = numberOf(read("memory.limit_in_bytes"));
  const operations = read("blkio.throttle.io_serviced_recursive");
  const bytes = read("blkio.throttle.io_service_bytes_recursive");
  const io = [...operations.matchAll(/^(\d+:\d+) Total /gm)].map(([, device = ""]) => ({
    device,
    reads: valueOf(operations, `${device} Read`),
    writes: valueOf(operations, `${device} Write`),
    readBytes: valueOf(bytes, `${device} Read`),
    writtenBytes: valueOf(bytes, `${device} Write`),
  }));
  return {
    cpuSeconds: divided(numberOf(read("cpuacct.usage")), 1e9),
    cpuUserSeconds: divided(valueOf(ticks, "user"), ticksPerSecond),
    cpuSystemSeconds: divided(valueOf(ticks, "system"), ticksPerSecond),
    cpuQuotaMicros: numberOf(read("cpu.cfs_quota_us")),
    cpuPeriodMicros: numberOf(read("cpu.cfs_period_us")),
    cpuPeriods: valueOf(cpu, "nr_periods"),
    cpuThrottledPeriods: valueOf(cpu, "nr_throttled"),
    cpuThrottledSeconds: divided(valueOf(cpu, "throttled_time"), 1e9),
    memoryBytes,
    workingSetBytes: workingSet(memoryBytes, valueOf(memory, "total_inactive_file")),
    rssBytes: valueOf(memory, "total_rss"),
    cacheBytes: valueOf(memory, "total_cache"),
    mappedFileBytes: valueOf(memory, "total_mapped_file"),
    swapBytes: valueOf(memory, "total_swap"),
    memoryLimitBytes: limitBytes !== undefined && limitBytes < unlimitedBytes ? limitBytes : undefined,
    oomKills: valueOf(read("memory.oom_control"), "oom_kill"),
    threads: numberOf(read("pids.current")),
    io,
  };
}

/** Undefined for `max` and `-1`, which mean no limit. */
function numberOf(text: string): number | undefined {
  return /^\d+\s*$/.test(text) ? Number(text) : undefined;
}

/** The number on the line `KEY NUMBER`. */
function valueOf(text: string, key: string): number | undefined {
  const start = `\n${text}`.indexOf(`\n${key} `);
  return start < 0 ? undefined : parseInt(text.slice(start + key.length + 1), 10);
}

function divided(value: number | undefined, divisor: number): number | undefined {
  return value === undefined ? undefined : value / divisor;
}

function workingSet(usedBytes: number | undefined, inactiveFileBytes = 0): number | undefined {
  return usedBytes === undefined ? undefined : Math.max(0, usedBytes - inactiveFileBytes);
}
