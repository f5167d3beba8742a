// What `doctor` says about the backups. They are warnings, because the cluster serves without them.
import type { ClusterConnection } from "@triarch/cluster-api";
import type { Check } from "@triarch/host";
import { messageOf } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { readBackupState } from "../snapshots/schedule.ts";
import { backupProblems } from "../backup-state/snapshots.ts";

export async function checkBackups(
  platform: Platform,
  connect: () => Promise<ClusterConnection>,
): Promise<readonly Check[]> {
  const name = "backups";
  const warning = (detail: string, remedy = "see `triarch status`"): Check => ({
    name,
    result: "warning",
    detail,
    remedy,
  });
  try {
    const backups = await readBackupState(await connect());
    const findings = [...backupProblems({ backups, nowMs: platform.clock.nowMs() }), ...(backups.risks ?? [])];
    if (findings.length === 0) return [{ name, result: "ok", detail: "" }];
    return findings.map(({ message, remedy }) => warning(message, remedy));
  } catch (error) {
    return [warning(`their state cannot be read: ${messageOf(error)}`)];
  }
}
