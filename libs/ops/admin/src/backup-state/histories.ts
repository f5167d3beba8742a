// What `status` says when a destination holds other histories of this cluster. Pure.
import type { BackupRecords, DestinationRecord } from "@triarch/backups";
import type { BackupRisk } from "./risks.ts";
import type { StatusProblem } from "../cluster/problem.ts";

const divergenceShownMs = 24 * 3_600_000;

export function sharingProblems(destinations: readonly DestinationRecord[]): StatusProblem[] {
  return byLocation(destinations, ({ runningHistories }) => runningHistories).map(({ location, ids }) => ({
    code: "backupShared",
    subject: "backups",
    message: `another running cluster with this cluster's id writes to ${location} (history ${ids}), such as a clone or a rebuild`,
    remedy:
      "stop one of the two, or give it another destination; make test copies with `triarch snapshot restore --copy`",
  }));
}

export function historyRisks(
  { history, destinations }: Pick<BackupRecords, "history" | "destinations">,
  nowMs: number,
): BackupRisk[] {
  if (history === undefined) return [];
  const risks = byLocation(destinations, ({ otherHistories }) => otherHistories).map(
    ({ location, ids }): BackupRisk => ({
      code: "severalHistories",
      message: `${location} also holds history ${ids}, which overlaps with this cluster's, so a restore needs --history ${history.id}`,
      remedy:
        "once that history is stopped and not needed, delete the files whose names contain its id after the cluster's",
    }),
  );
  const { origin } = history;
  if (origin?.cause === "diverged" && Math.abs(nowMs - origin.atMs) < divergenceShownMs) {
    risks.push({
      code: "historyDiverged",
      message: `the backups began history ${history.id} at ${new Date(origin.atMs).toISOString()}, because a disk was reverted or cloned: ${origin.detail ?? ""}`,
      remedy: `if that was not intended, restore those changes with --history ${origin.parent} --latest`,
    });
  }
  return risks;
}

/** Several members may report the same directory. */
function byLocation(
  destinations: readonly DestinationRecord[],
  idsOf: (destination: DestinationRecord) => readonly string[] | undefined,
): { readonly location: string; readonly ids: string }[] {
  return [...Map.groupBy(destinations, ({ location }) => location)].flatMap(([location, records]) => {
    const ids = [...new Set(records.flatMap((record) => idsOf(record) ?? []))];
    return ids.length === 0 ? [] : { location, ids: ids.join(", ") };
  });
}
