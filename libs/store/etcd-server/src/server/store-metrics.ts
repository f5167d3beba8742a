/** Figures of the store that nobody else measures: read when the registry is asked, at no cost otherwise. */
import { Gauge, type Registry } from "@triarch/telemetry";
import type { DiskHealth } from "./disk-health.ts";
import type { SpaceGuard } from "./space-guard.ts";

export function registerStoreMetrics(
  registry: Registry,
  sources: {
    readonly guard: SpaceGuard;
    readonly disk: DiskHealth;
    readonly corruption: { readonly rounds: number };
  },
): void {
  const { guard, disk, corruption } = sources;
  /** @param value undefined: not known, not shown */
  const gauge = (name: string, help: string, value: () => number | undefined): void => {
    const made: Gauge = new Gauge({
      name: `triarch_store_${name}`,
      help,
      registers: [registry],
      collect: () => {
        const now = value();
        if (now === undefined) made.reset();
        else made.set(now);
      },
    });
  };
  gauge("database_bytes", "size of the live data, which the quota counts", () => guard.reading?.databaseBytes);
  gauge("quota_bytes", "size at which writes are rejected", () => guard.quotaBytes);
  gauge("disk_free_bytes", "free space on the database's file system", () => guard.reading?.freeBytes);
  gauge("disk_full", "1 while the file system is below its headroom", () => Number(disk.isFull));
  gauge("disk_slow", "1 while every WAL sync is slow", () => Number(disk.isSlow));
  gauge("space_warning", "1 while the database is above 80% of its quota", () => (guard.isWarning ? 1 : 0));
  gauge("hash_comparisons", "comparisons of all members' data by this member", () => corruption.rounds);
}
