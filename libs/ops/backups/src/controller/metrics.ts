// The metrics of backups. They are read when the registry is scraped, and cost nothing otherwise.
import { Gauge, type Registry } from "@triarch/telemetry";
import { backupKeys, lastSnapshotKey, type DrillRecord, type GapRecord, type LastSnapshot } from "../policy/records.ts";
import type { BackupController } from "./backup-controller.ts";

export function registerBackupMetrics(registry: Registry, backups: BackupController): void {
  const gauge = (name: string, help: string, read: () => number | undefined): void => {
    const made: Gauge = new Gauge({
      name: `triarch_store_${name}`,
      help,
      registers: [registry],
      collect: () => made.set(read() ?? 0),
    });
  };
  const last = (): LastSnapshot | undefined => backups.records.get<LastSnapshot>(lastSnapshotKey);
  const drill = (): DrillRecord | undefined => backups.records.get<DrillRecord>(backupKeys.drill);
  gauge("snapshot_scheduled", "1 when snapshots are taken by schedule", () => Number(backups.schedule !== undefined));
  gauge("snapshot_last_success_timestamp_seconds", "when the last good scheduled snapshot started", () =>
    seconds(last()?.goodAtMs),
  );
  gauge("snapshot_last_attempt_timestamp_seconds", "when the last scheduled snapshot started", () =>
    seconds(last()?.atMs),
  );
  gauge("snapshot_last_ok", "1: the last scheduled snapshot was saved and verified, 0: it failed", () =>
    Number(last() !== undefined && last()?.error === undefined),
  );
  gauge("snapshot_last_size_bytes", "size of the last good scheduled snapshot's file", () => last()?.sizeBytes);
  gauge("backup_lag_seconds", "age of the oldest change that this member has not archived or uploaded", () =>
    seconds(backups.lagMs),
  );
  gauge("backup_failing", "1 while this member cannot write backups to its directory or the bucket", () =>
    Number(backups.isFailing),
  );
  gauge("backup_gap_timestamp_seconds", "when the last period ended whose changes were not archived", () =>
    seconds(backups.records.get<GapRecord>(backupKeys.gap)?.untilMs),
  );
  gauge("backup_drill_timestamp_seconds", "when the drill point-in-time-restore last ran", () =>
    seconds(drill()?.atMs),
  );
  gauge("backup_drill_failed", "1 if that drill failed", () => Number(drill()?.passed === false));
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1000;
}
