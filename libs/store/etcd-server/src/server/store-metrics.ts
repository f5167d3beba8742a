/** The store's metrics. Values are read when the registry is scraped, so they cost nothing in between. */
import { Counter, exponentialBuckets, Gauge, Histogram, type Registry } from "@triarch/telemetry";
import type { DiskHealth } from "./disk-health.ts";
import type { FlushTarget } from "./flusher.ts";
import type { SpaceGuard } from "./space-guard.ts";

export function registerStoreMetrics(
  registry: Registry,
  sources: {
    readonly guard: SpaceGuard;
    readonly disk: DiskHealth;
    readonly corruption: { readonly rounds: number };
    readonly pending: { readonly size: number };
    readonly proposer: { readonly failures: number };
  },
): void {
  const { guard, disk, corruption, pending, proposer } = sources;
  /** @param value returns undefined while the value is unknown */
  const gauge = (name: string, help: string, value: () => number | undefined): void => {
    const made: Gauge = new Gauge({
      name: `triarch_store_${name}`,
      help,
      registers: [registry],
      collect: () => {
        const now = value();
        if (now === undefined) made.remove();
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
  new Gauge({
    name: "etcd_server_proposals_pending",
    help: "proposals of this member that are not applied yet",
    registers: [registry],
    collect() {
      this.set(pending.size);
    },
  });
  new Counter({
    name: "etcd_server_proposals_failed_total",
    help: "proposals that failed for lack of a leader or a quorum",
    registers: [registry],
    collect() {
      this.reset();
      this.inc(proposer.failures);
    },
  });
}

/** Reports the duration of each write to `target`. */
export function measureCommits(target: FlushTarget, registry: Registry | undefined): FlushTarget {
  if (registry === undefined) return target;
  const duration = new Histogram({
    name: "etcd_disk_backend_commit_duration_seconds",
    help: "time to write one batch to the database and to sync it",
    buckets: exponentialBuckets(0.001, 2, 14),
    registers: [registry],
  });
  return {
    write: async (rows, position) => {
      const observe = duration.startTimer();
      await target.write(rows, position);
      observe();
    },
  };
}
