// `triarch snapshot schedule` and `triarch snapshot list`.
import {
  continuousWindow,
  listSnapshots,
  scheduleSnapshots,
  type ScheduleOptions,
  type ScheduleReport,
  type SnapshotListOptions,
} from "@triarch/admin";
import { historyOfSeries, nextDueMs, type SnapshotSchedule } from "@triarch/backups";
import {
  bytesText,
  durationText,
  printable,
  printableJson,
  renderTable,
  usageError,
  type Progress,
} from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { terminalProgress } from "../output/progress.ts";

type Row = [label: string, value: string];

const unsavedTexts = {
  noDestination: "not saved: that needs a bucket (--s3-url) or a shared folder (--directory)",
  notAgreed: "not saved: pass --volumes to save them, or --no-volumes",
  declined: "not saved: --volumes turns that on",
};
const time = (ms: number): string => new Date(ms).toISOString();
const silentStep: Progress["step"] = (_title, work) => work({ detail: () => undefined });

export async function snapshotScheduleCommand(
  platform: Platform,
  options: ScheduleOptions & { readonly output?: "json" },
  signal?: AbortSignal,
): Promise<number> {
  // A script that reads JSON may take any line on standard error for a warning.
  const progress = { ...terminalProgress(platform), ...(options.output === "json" && { step: silentStep }) };
  const report = await scheduleSnapshots(options, progress, { signal, platform });
  platform.console.log(options.output === "json" ? printableJson(report) : renderSchedule(platform, report));
  return 0;
}

/** `snapshot list` with its optional argument. */
export function snapshotListSourceCommand(
  platform: Platform,
  source: string | undefined,
  options: SnapshotListOptions & { readonly output?: "json" },
): Promise<number> {
  if (source !== undefined && (options.directory ?? options.s3Url) !== undefined)
    throw usageError("a source excludes --directory and --s3-url");
  return snapshotListCommand(platform, { ...options, directory: source ?? options.directory });
}

export async function snapshotListCommand(
  platform: Platform,
  options: SnapshotListOptions & { readonly output?: "json" },
): Promise<number> {
  const { location, files, windows } = await listSnapshots(options, terminalProgress(platform), { platform });
  if (options.output === "json") {
    platform.console.log(printableJson(files));
  } else if (files.length === 0) {
    platform.console.log(printable(`No snapshots in ${location}.`));
  } else {
    const rows = files.map(({ name, atMs, revision, sizeBytes, encrypted, server }) => [
      name,
      new Date(atMs).toISOString(),
      durationText(platform.clock.nowMs() - atMs),
      String(revision),
      bytesText(sizeBytes),
      encrypted ? "yes" : "no",
      ...(server === undefined ? [] : [server]),
    ]);
    const origin = files[0]?.server === undefined ? [] : ["SERVER"];
    platform.console.log(renderTable(["NAME", "TIME", "AGE", "REVISION", "SIZE", "ENCRYPTED", ...origin], rows));
    const periods = windows
      .filter(({ from, to }) => to.revision > from.revision)
      .map(({ from, to, series = "", server }) => [
        time(from.atMs),
        time(to.atMs),
        `${from.revision}-${to.revision}`,
        series,
        historyOfSeries(series),
        ...(server === undefined ? [] : [server]),
      ]);
    if (periods.length > 0)
      platform.console.log(
        `\n${renderTable(["RESTORABLE FROM", "LAST CHANGE", "REVISIONS", "SERIES", "HISTORY", ...origin], periods)}`,
      );
  }
  return 0;
}

function renderSchedule(platform: Platform, report: ScheduleReport): string {
  const { schedule, last, destinations = [], gap, drill } = report;
  const rows: Row[] = schedule
    ? policyRows(platform, schedule, report)
    : [["schedule", "none; set one with --every, or --resume"]];
  if (last !== undefined) {
    rows.push(["last", `${time(last.atMs)} by ${last.member}`]);
    rows.push(["result", last.error === undefined ? "saved and verified" : `FAILED: ${last.error}`]);
    if (last.file !== undefined) rows.push(["file", last.file], ["revision", String(last.revision)]);
    rows.push(["last good", last.goodAtMs === undefined ? "never" : time(last.goodAtMs)]);
  }
  const window = continuousWindow(report);
  if (window !== undefined) rows.push(["restorable", window.text]);
  if (report.history !== undefined) rows.push(["history", report.history]);
  const key = report.leader?.recoveryKey;
  if (key !== undefined) {
    const exported = key.isOnServers ? "exported, and kept on the servers" : "exported";
    rows.push(["recovery key", `${key.recipient}, ${key.isExported ? exported : "NOT exported"}`]);
  }
  for (const { message, remedy } of report.risks ?? []) rows.push(["warning", `${message}; ${remedy}`]);
  for (const { member, location, error } of destinations)
    if (error !== undefined) rows.push(["FAILING", `${member} to ${location}: ${error}`]);
  if (gap !== undefined) rows.push(["last gap", `${time(gap.fromMs)} to ${time(gap.untilMs)} in ${gap.location}`]);
  if (drill !== undefined)
    rows.push(["last drill", `${time(drill.atMs)} ${drill.passed ? "passed" : "FAILED"}: ${drill.detail}`]);
  return renderTable(["SNAPSHOTS", ""], rows);
}

function policyRows(platform: Platform, schedule: SnapshotSchedule, report: ScheduleReport): Row[] {
  const { continuous, last } = report;
  const { intervalMs, keepCount, keepAgeMs, keepHourly, keepDaily, keepWeekly, recipients = [], s3, drill } = schedule;
  const thinned = Object.entries({ hourly: keepHourly, daily: keepDaily, weekly: keepWeekly })
    .filter(([, count = 0]) => count > 0)
    .map(([period, count]) => `${count} ${period}`);
  const toDirectory = s3 === undefined ? "yes" : "to the directory only; --continuous also uploads the changes";
  const dueMs = nextDueMs(schedule, last, platform.clock.nowMs());
  const rows: Row[] = [
    ["every", durationText(intervalMs)],
    ["continuous", continuous?.bucket === true ? "yes" : continuous?.directory === true ? toDirectory : "no"],
    ["directory", schedule.directory],
    ["keep", [keepCount, ...thinned].join(", ")],
  ];
  if (keepAgeMs !== undefined) rows.push(["keep at most", durationText(keepAgeMs)]);
  if (recipients.length > 0) rows.push(["encrypted for", (report.recipients ?? recipients).join(", ")]);
  else rows.push(["key file", schedule.keyFile ?? "none: the snapshots are not encrypted"]);
  rows.push(["compression", schedule.compress === true ? "gzip" : "none"], ["upload to", s3?.url ?? "none"]);
  const { volumes } = report;
  if (volumes !== undefined)
    rows.push([
      "volumes",
      volumes.reason === undefined ? `saved to ${volumes.location}` : unsavedTexts[volumes.reason],
    ]);
  if (drill !== undefined) rows.push(["drill every", durationText(drill.intervalMs)]);
  return [...rows, ["next", dueMs <= platform.clock.nowMs() ? "now" : time(dueMs)]];
}
