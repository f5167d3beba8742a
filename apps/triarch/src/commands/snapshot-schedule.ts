// `triarch snapshot schedule` and `triarch snapshot list`.
import { nextDueMs, type LastSnapshot, type SnapshotSchedule } from "@triarch/etcd-server";
import { listSnapshots, scheduleSnapshots, type ScheduleOptions, type SnapshotListOptions } from "@triarch/admin";
import { bytesText, durationText, printable, printableJson, renderTable } from "@triarch/operation";
import { terminalProgress } from "../output/progress.ts";

export async function snapshotScheduleCommand(
  options: ScheduleOptions & { readonly output?: "json" },
): Promise<number> {
  const { schedule, last } = await scheduleSnapshots(options, terminalProgress());
  console.log(options.output === "json" ? printableJson({ schedule, last }) : renderSchedule(schedule, last));
  return 0;
}

export async function snapshotListCommand(
  options: SnapshotListOptions & { readonly output?: "json" },
): Promise<number> {
  const { location, files } = await listSnapshots(options, terminalProgress());
  if (options.output === "json") {
    console.log(printableJson(files));
  } else if (files.length === 0) {
    console.log(printable(`No snapshots in ${location}.`));
  } else {
    const rows = files.map(({ name, atMs, revision, sizeBytes, encrypted, server }) => [
      name,
      new Date(atMs).toISOString(),
      durationText(Date.now() - atMs),
      String(revision),
      bytesText(sizeBytes),
      encrypted ? "yes" : "no",
      ...(server === undefined ? [] : [server]),
    ]);
    console.log(
      renderTable(
        ["NAME", "TIME", "AGE", "REVISION", "SIZE", "ENCRYPTED", ...(files[0]?.server === undefined ? [] : ["SERVER"])],
        rows,
      ),
    );
  }
  return 0;
}

function renderSchedule(schedule: SnapshotSchedule | undefined, last: LastSnapshot | undefined): string {
  const time = (ms: number): string => new Date(ms).toISOString();
  const rows: [string, string][] = [];
  if (schedule === undefined) {
    rows.push(["schedule", "none; set one with --every"]);
  } else {
    rows.push(["every", durationText(schedule.intervalMs)], ["directory", schedule.directory]);
    rows.push(["keep", String(schedule.keepCount)]);
    if (schedule.keepAgeMs !== undefined) rows.push(["keep at most", durationText(schedule.keepAgeMs)]);
    rows.push(["key file", schedule.keyFile ?? "none: not encrypted"]);
    rows.push(["compression", schedule.compress === true ? "gzip" : "none"], ["upload to", schedule.s3?.url ?? "none"]);
    const due = nextDueMs(schedule, last);
    rows.push(["next", due <= Date.now() ? "now" : time(due)]);
  }
  if (last !== undefined) {
    rows.push(["last", `${time(last.atMs)} by ${last.member}`]);
    rows.push(["result", last.error === undefined ? "saved and verified" : `FAILED: ${last.error}`]);
    if (last.file !== undefined) rows.push(["file", last.file], ["revision", String(last.revision)]);
    rows.push(["last good", last.goodAtMs === undefined ? "never" : time(last.goodAtMs)]);
  }
  return renderTable(["SNAPSHOTS", ""], rows);
}
