// The backup controller in the form of a store member's extension.
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger, Registry } from "@triarch/telemetry";
import { checkSchedule, type SnapshotSchedule } from "../policy/schedule.ts";
import { BackupController } from "./backup-controller.ts";
import { backupLimitsDefault, type BackupLimits, type BackupStore, type Installation } from "./backup-store.ts";
import { registerBackupMetrics } from "./metrics.ts";

export interface BackupSettings {
  /** The backup policy until one is stored; the same on all members. */
  readonly snapshotSchedule?: SnapshotSchedule;
  /** Set by a supervisor, so that backups carry the cluster's id and keys. */
  readonly installation?: Installation;
  readonly backupLimits?: Partial<BackupLimits>;
}

/**
 * @returns a function that starts the controller beside a member
 * @throws RangeError if the schedule is invalid
 */
export function backupExtension(
  platform: Platform,
  { snapshotSchedule, installation, backupLimits }: BackupSettings,
  {
    logger,
    registry,
    clock = platform.clock,
  }: { readonly logger: Logger; readonly registry?: Registry; readonly clock?: Clock },
): (store: BackupStore) => BackupController {
  const configured = snapshotSchedule && checkSchedule(snapshotSchedule);
  const limits = { ...backupLimitsDefault, ...backupLimits };
  return (store) => {
    const backups = new BackupController(
      {
        store,
        configured,
        installation,
        limits,
        clock,
        timers: platform.timers,
        logger,
      },
      { platform },
    );
    if (registry !== undefined) registerBackupMetrics(registry, backups);
    return backups;
  };
}
