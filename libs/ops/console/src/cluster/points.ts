// Resolves the page's points, so that a restore and the command that is shown read what the preview read.
import { listSnapshots } from "@triarch/admin";
import type { FixedPoint, Point } from "@triarch/console-model";
import { systemPlatform as platform } from "@triarch/platform";
import { parseTime } from "@triarch/recovery";
import { OperationError } from "@triarch/reporting";
import type { BackupSource } from "./backup-source.ts";

export async function fixPoint(point: Point, { location, options }: BackupSource): Promise<FixedPoint> {
  if (point.kind === "typed") {
    const now = { nowMs: platform.clock.nowMs(), zone: point.zone };
    const { atMs } = parseTime(point.text, now, "check the time zone, or enter `latest`");
    return { kind: "time", instant: new Date(atMs).toISOString() };
  }
  if (point.kind !== "latest") return point;
  const listing = { ...options, kubeconfig: undefined, directory: location };
  const { windows } = await listSnapshots(listing, { note: () => undefined }, { platform });
  const newest = windows.find(({ series }) => options.history === undefined || series?.includes(options.history));
  if (newest !== undefined) return { kind: "revision", revision: newest.to.revision };
  throw new OperationError("notFound", `${location} has no backups`, { remedy: "see `triarch snapshot schedule`" });
}

/** For the functions of `@triarch/recovery`. The time is in UTC, so the zone of this process does not apply. */
export function pointOptionsOf(point: FixedPoint): { readonly toTime: string } | { readonly toRevision: number } {
  return point.kind === "time" ? { toTime: point.instant } : { toRevision: point.revision };
}
