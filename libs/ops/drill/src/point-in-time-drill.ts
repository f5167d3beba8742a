// Proves the stored backup: restores it into a scratch cluster, and compares it with what the real cluster held.
// With the recovery key, the restore takes nothing from the running cluster. Without it, it borrows the keys of Secrets.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterConnection } from "@triarch/cluster-api";
import { readBackupState } from "@triarch/admin";
import {
  backupKeys,
  catalogOfHistory,
  encodeRecord,
  isQuietKey,
  type DrillRecord,
  type SnapshotSchedule,
} from "@triarch/backups";
import { utf8 } from "@triarch/base";
import { snapshotStatus } from "@triarch/bbolt";
import { liveRows } from "@triarch/etcd-server";
import { durationText, messageOf } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import {
  downloadSnapshot,
  newestMember,
  openArchive,
  openSnapshot,
  archiveFailure,
  withMember,
  type OpenSnapshot,
  type SourceOptions,
} from "@triarch/recovery";
import { comparableRevision, countDifferences } from "./backup-comparison.ts";
import { findDrillKey } from "./drill-key.ts";
import type { DrillCheck, DrillReport, Thresholds } from "./report.ts";
import { passedIf, recoveryReport, recoveryTimeCheck } from "./recovery-report.ts";
import { lostObjectsOf, objectKeys, ScratchCopy, type RunOptions } from "./scratch-copy.ts";

export const pointInTimeDrill = {
  name: "point-in-time-restore",
  description: "restore the stored backup into a scratch cluster, and measure the data lost",
  needs: ["a backup schedule"],
} as const;

export interface PointInTimeOptions extends RunOptions {
  /** The recovery key, or the private key of encrypted backups. */
  readonly keyFile?: string | undefined;
}

/** Archived changes are at most this far behind. */
const lagMsMax = 2_000;
const keysCheckName = "keys and revocations";

/** The result is also stored in the cluster, for `triarch status` and the alerts. */
export async function runPointInTimeDrill(
  access: ClusterConnection,
  thresholds: Thresholds,
  options: PointInTimeOptions,
): Promise<DrillReport> {
  const run = { drill: pointInTimeDrill, access, thresholds, started: new Date() };
  const skipped = (detail: string): DrillReport => {
    options.progress.note(`${pointInTimeDrill.name} skipped: ${detail}`);
    return recoveryReport(run, [{ name: "backup", result: "skipped", detail }]);
  };
  const { schedule, last, continuous, history } = await readBackupState(access);
  if (schedule === undefined || last?.goodAtMs === undefined) return skipped("needs a backup schedule with a snapshot");
  if (schedule.s3 === undefined && access.directory === undefined)
    return skipped("needs a bucket, or to run on a server");
  const stored = sourceOf(schedule, { cluster: access.clusterId, history });
  const isContinuous = (schedule.s3 === undefined ? continuous?.directory : continuous?.bucket) === true;
  let report: DrillReport;
  try {
    await using copy = await ScratchCopy.create(access, options);
    const key = await findDrillKey(access, schedule, { given: options.keyFile, scratchDir: copy.folder });
    if (key.kind === "elsewhere") return skipped(key.reason);
    const source: Source = {
      ...stored,
      ...(key.kind === "found" ? { keyFile: key.keyFile } : await copy.survivingKeys()),
    };
    const { catchUpMs, lostChanges, revisions, ageMs, objects, lostObjects, keys } = await rehearse(
      access,
      source,
      copy,
      options,
    );
    const lost = `${lostChanges} keys differ from the cluster's; the last stored change was ${durationText(ageMs)} old; compared ${revisions}`;
    const lostMax = thresholds.lostWrites ?? (isContinuous ? 0 : undefined);
    const checks: DrillCheck[] = [
      recoveryTimeCheck(catchUpMs, thresholds),
      { name: "data lost", result: lostMax === undefined ? "skipped" : passedIf(lostChanges <= lostMax), detail: lost },
      { name: "objects", result: passedIf(lostObjects === 0), detail: `${lostObjects} of ${objects} lost` },
    ];
    const unproven = key.kind === "missing" ? `recovery of the Secrets is unproven: ${key.reason}` : undefined;
    if (unproven !== undefined) checks.push({ name: keysCheckName, result: "skipped", detail: unproven });
    else if (source.keyFile !== undefined) checks.push(keysCheck(keys));
    const figures = { catchUpMs, lostWrites: lostChanges + lostObjects };
    report = { ...recoveryReport(run, checks, figures), ...(unproven !== undefined && { unproven }) };
  } catch (error) {
    const detail = messageOf(archiveFailure(stored.location, error));
    report = recoveryReport(run, [{ name: "recovery", result: "failed", detail }]);
  }
  if (!options.signal.aborted) await storeResult(access, report);
  return report;
}

interface Source extends SourceOptions {
  readonly location: string;
}

/** The servers' credentials and CA files are used where they exist; another machine has its own. */
function sourceOf({ s3, directory }: SnapshotSchedule, options: SourceOptions): Source {
  const ifPresent = (file: string | undefined): string | undefined => (file && existsSync(file) ? file : undefined);
  return {
    ...options,
    location: s3?.url ?? directory,
    s3Endpoint: s3?.endpoint,
    s3Region: s3?.region,
    s3Addressing: s3?.addressing,
    s3CredentialsFile: ifPresent(s3?.credentialsFile),
    s3CaFile: ifPresent(s3?.caFile),
  };
}

async function rehearse(access: ClusterConnection, given: Source, copy: ScratchCopy, options: RunOptions) {
  const { signal, progress } = options;
  const source = { ...given, quotaBackendBytes: copy.quotaBackendBytes };
  const file = join(copy.folder, "live.db");
  const takenAtMs = Date.now();
  await downloadSnapshot(access, await newestMember(access), file, { signal });
  const live = await revisionsIn(openSnapshot(file, {}, { signal, platform: systemPlatform }));
  await delay(lagMsMax, undefined, { signal });
  const point = await pointNear(source, live.newest, signal);
  const stored = await progress.step("Reading the backup", () =>
    revisionsIn(openSnapshot(source.location, { ...source, ...point }, { signal, platform: systemPlatform })),
  );
  const lostChanges = countDifferences(live.byKey, stored.byKey);
  const pinned = { ...source, toRevision: stored.point?.revision };
  const sinceMs = performance.now();
  await copy.restore(source.location, { ...pinned, masters: 1 });
  await copy.start();
  const catchUpMs = Math.round(performance.now() - sinceMs);
  const lostObjects = await lostObjectsOf(objectKeys(stored.byKey.keys()), copy);
  const ageMs = takenAtMs - (stored.point?.atMs ?? takenAtMs);
  return {
    catchUpMs,
    lostChanges,
    revisions: `at revision ${stored.newest} of the backup and ${live.newest} of the cluster`,
    ageMs,
    objects: objectKeys(stored.byKey.keys()).length,
    lostObjects,
    keys: stored.recovery,
  };
}

function keysCheck(recovery: OpenSnapshot["recovery"]): DrillCheck {
  const problem = recovery === undefined ? "the backups have no recovery file" : recovery.problem;
  return {
    name: keysCheckName,
    result: passedIf(problem === undefined),
    detail: problem ?? "read from the backups",
  };
}

async function pointNear(source: Source, revision: number, signal: AbortSignal): Promise<SourceOptions> {
  using archive = await openArchive(source.location, source, { signal, platform: systemPlatform });
  const own =
    source.history === undefined ? archive.catalog : catalogOfHistory(archive.catalog, { id: source.history });
  const toRevision = comparableRevision(own.windows(), revision);
  return toRevision === undefined ? { latest: true } : { toRevision };
}

/** The modification revision of each key, Leases and Events aside. */
async function revisionsIn(opening: Promise<OpenSnapshot>) {
  await using snapshot = await opening;
  const byKey = new Map<string, number>();
  for await (const { key, modRevision } of liveRows(snapshot.reader, (key) => !isQuietKey(key)))
    byKey.set(key, modRevision);
  return {
    byKey,
    point: snapshot.point,
    recovery: snapshot.recovery,
    newest: (await snapshotStatus(snapshot.source, undefined)).revision,
  };
}

async function storeResult(access: ClusterConnection, { startedAt, passed, checks }: DrillReport): Promise<void> {
  const shown = checks.filter(({ result }) => passed || result === "failed");
  const record: DrillRecord = {
    atMs: Date.parse(startedAt),
    passed,
    detail: shown.map(({ detail }) => detail).join("; "),
  };
  await withMember(access, await newestMember(access), (client) =>
    client.put({ key: utf8(backupKeys.drill), value: encodeRecord(record) }),
  );
}
