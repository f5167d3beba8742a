// Proves the stored backup: restores it into a scratch cluster, and compares it with what the real cluster held.
// Each node then restores the saved copies of its volumes.
// With the recovery key, the restore takes nothing from the running cluster. Without it, it borrows the keys of Secrets.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterConnection } from "@triarch/cluster-api";
import { readBackupState, type LocalClaim } from "@triarch/admin";
import {
  ageDecrypter,
  backupKeys,
  catalogOfHistory,
  encodeRecord,
  isQuietKey,
  readIdentities,
  volumesFolder,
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
import type { DrillCheck, DrillReport, Figures, Thresholds } from "./report.ts";
import { passedIf, recoveryReport, recoveryTimeCheck } from "./recovery-report.ts";
import { lostObjectsOf, objectKeys, ScratchCopy, type RunOptions } from "./scratch-copy.ts";
import { passwordsCheck, restorableClaims, verifyVolumes } from "./volume-checks.ts";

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
/** After this time no volume is restored any more. A scheduled run is interrupted after an hour, and must store its result. */
const deadlineMs = 50 * 60_000;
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
  const { schedule, last, continuous, history, recipients = [], volumes } = await readBackupState(access);
  if (schedule === undefined || last?.goodAtMs === undefined) return skipped("needs a backup schedule with a snapshot");
  if (schedule.s3 === undefined && access.directory === undefined)
    return skipped("needs a bucket, or to run on a server");
  const stored = sourceOf(schedule, { cluster: access.clusterId, history });
  const isContinuous = (schedule.s3 === undefined ? continuous?.directory : continuous?.bucket) === true;
  const deadline = systemPlatform.timers.timeout(deadlineMs);
  const checks: DrillCheck[] = [];
  const gaps: string[] = [];
  let figures: Partial<Figures> = {};
  try {
    await using cleanup = new AsyncDisposableStack();
    const client = cleanup.adopt(await access.connect("triarch-drill"), (opened) => opened.close());
    const location = volumes?.location;
    const claims = location === undefined ? [] : await restorableClaims(client, location);
    {
      // The scratch cluster ends before the volumes are restored, so a small machine never runs both.
      await using copy = await ScratchCopy.create(access, options);
      const key = await findDrillKey(access, schedule, { given: options.keyFile, scratchDir: copy.folder });
      if (key.kind === "elsewhere") return skipped(key.reason);
      const source: Source = {
        ...stored,
        ...(key.kind === "found" ? { keyFile: key.keyFile } : await copy.survivingKeys()),
      };
      const result = await rehearse(access, source, copy, options);
      checks.push(...objectChecks(result, thresholds, isContinuous));
      figures = { catchUpMs: result.catchUpMs, lostWrites: result.lostChanges + result.lostObjects };
      if (key.kind === "missing") {
        const detail = `recovery of the Secrets is unproven: ${key.reason}`;
        gaps.push(detail);
        checks.push({ name: keysCheckName, result: "skipped", detail });
      } else if (source.keyFile !== undefined) checks.push(keysCheck(result.keys));
      if (recipients.length > 0) checks.push(...(await checkPasswords(claims, source, options.signal)));
    }
    if (location !== undefined && claims.length > 0) {
      const { progress, signal } = options;
      const verified = await verifyVolumes(claims, {
        platform: systemPlatform,
        client,
        location,
        progress,
        signal,
        deadline,
      });
      checks.push(...verified.checks);
      if (verified.unproven !== undefined) gaps.push(verified.unproven);
    }
  } catch (error) {
    checks.push({ name: "recovery", result: "failed", detail: messageOf(archiveFailure(stored.location, error)) });
  }
  const report = { ...recoveryReport(run, checks, figures), ...(gaps.length > 0 && { unproven: gaps.join("; ") }) };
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

function objectChecks(
  { catchUpMs, lostChanges, revisions, ageMs, objects, lostObjects }: Awaited<ReturnType<typeof rehearse>>,
  thresholds: Thresholds,
  isContinuous: boolean,
): readonly DrillCheck[] {
  const lost = `${lostChanges} keys differ from the cluster's; the last stored change was ${durationText(ageMs)} old; compared ${revisions}`;
  const lostMax = thresholds.lostWrites ?? (isContinuous ? 0 : undefined);
  return [
    recoveryTimeCheck(catchUpMs, thresholds),
    { name: "data lost", result: lostMax === undefined ? "skipped" : passedIf(lostChanges <= lostMax), detail: lost },
    { name: "objects", result: passedIf(lostObjects === 0), detail: `${lostObjects} of ${objects} lost` },
  ];
}

/** A schedule's hexadecimal key is no key of age. It opens the keyring, from which a restore derives the passwords. */
async function checkPasswords(
  claims: readonly LocalClaim[],
  source: Source,
  signal: AbortSignal,
): Promise<DrillCheck[]> {
  const { keyFile, location, cluster } = source;
  if (claims.length === 0 || keyFile === undefined) return [];
  if ((await readIdentities(systemPlatform, keyFile).catch(() => [])).length === 0) return [];
  const decrypt = await ageDecrypter(keyFile, { platform: systemPlatform });
  using archive = await openArchive(location, source, { signal, platform: systemPlatform });
  const open = async (name: string) => decrypt(await archive.folder.readSegment(`${volumesFolder}${cluster}/${name}`));
  return [await passwordsCheck(claims, open)];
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
