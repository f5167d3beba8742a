// A cgroup's limits as the files of cgroup v1 and v2, and as the properties of a systemd unit. Pure.

export interface CgroupLimits {
  readonly cpuShares?: number;
  /** CPU time per 100 ms, in microseconds. */
  readonly cpuQuotaMicros?: number;
  readonly memoryLimitBytes?: number;
  /** By page size as the kernel writes it, such as `2MB`. A size that is not listed gets a limit of 0. */
  readonly hugePageLimitsBytes?: Readonly<Record<string, number>>;
}

/** An undefined value is not written. */
export type Settings = Readonly<Record<string, string | number | undefined>>;

export const cpuSharesMin = 2;
export const cpuSharesMax = 262_144;
export const cpuWeightMax = 10_000;
const cpuPeriodMicros = 100_000;

/** Maps shares of 2 to 262,144 to weights of 1 to 10,000, as Kubernetes does. */
function cpuWeight(shares: number | undefined): number | undefined {
  if (shares === undefined) return undefined;
  return 1 + Math.floor(((shares - cpuSharesMin) * (cpuWeightMax - 1)) / (cpuSharesMax - cpuSharesMin));
}

export function legacyFiles({ cpuShares, cpuQuotaMicros, memoryLimitBytes }: CgroupLimits): Settings {
  return { "cpu.shares": cpuShares, "cpu.cfs_quota_us": cpuQuotaMicros, "memory.limit_in_bytes": memoryLimitBytes };
}

export function unifiedFiles({ cpuShares, cpuQuotaMicros, memoryLimitBytes }: CgroupLimits): Settings {
  const cpuMax = cpuQuotaMicros === undefined ? undefined : `${cpuQuotaMicros} ${cpuPeriodMicros}`;
  return { "cpu.weight": cpuWeight(cpuShares), "cpu.max": cpuMax, "memory.max": memoryLimitBytes };
}

export function unitProperties({ cpuShares, cpuQuotaMicros, memoryLimitBytes }: CgroupLimits): string[] {
  // systemd stores whole percents and rounds down, which would turn a small quota into none.
  const percent = cpuQuotaMicros === undefined ? undefined : `${Math.ceil((100 * cpuQuotaMicros) / cpuPeriodMicros)}%`;
  const properties: Settings = { CPUWeight: cpuWeight(cpuShares), CPUQuota: percent, MemoryMax: memoryLimitBytes };
  return Object.entries(properties).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`]));
}

/**
 * The limit on reservations makes `mmap` fail. With the other one alone, the process would get SIGBUS later.
 * @param files the names in the cgroup's directory, which tell the kernel's page sizes
 */
export function hugePageFiles(limitsBytes: Readonly<Record<string, number>>, files: readonly string[]): Settings {
  return Object.fromEntries(
    files.flatMap((file) => {
      const size = /^hugetlb\.(\w+)\.(?:rsvd\.)?(?:max|limit_in_bytes)$/.exec(file)?.[1];
      return size === undefined ? [] : [[file, limitsBytes[size] ?? 0]];
    }),
  );
}
