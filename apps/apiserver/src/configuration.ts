import { checkSchedule } from "@triarch/backups";
import { type ServerOptions, readConfig, UsageError } from "@triarch/kube-apiserver";
import type { Platform } from "@triarch/platform";

/** Reads `--config`, and validates its part for the backup controller, which this program adds to the store. */
export async function readConfiguration(platform: Platform, file: string): Promise<Omit<ServerOptions, "logLevels">> {
  const options = await readConfig(platform, file);
  const schedule = options.tuning?.snapshotSchedule;
  try {
    if (schedule !== undefined) checkSchedule(schedule);
  } catch (error) {
    throw error instanceof RangeError ? new UsageError(`${file}: store.snapshots: is wrong: ${error.message}`) : error;
  }
  return options;
}
