// Exports the recovery key. The file is on disk before any server forgets the private half, and repeating an
// interrupted export with the same file finishes it.
import { dirname, join } from "node:path";
import type { ClusterConnection } from "@triarch/cluster-api";
import { type DestinationRecord, generateAgeKey, readIdentities, recipientsOf, syncPath } from "@triarch/backups";
import { callPeer } from "@triarch/host";
import { emptyKeyring, withRecoveryKey, type RecoveryKey } from "@triarch/plans";
import { messageOf, OperationError, usageError } from "@triarch/reporting";
import { pollUntil, type Platform } from "@triarch/platform";
import { deploymentOf } from "../deployment/deployment.ts";
import { readRecords } from "../backup-state/records.ts";
import { scheduleReportOf, type ScheduleReport } from "../backup-state/snapshots.ts";

export interface RecoveryExportOptions {
  /** The servers keep the private half, for scheduled drills. */
  readonly keep?: boolean;
  /** Replaces the key. */
  readonly new?: boolean;
}

export interface RecoveryExport {
  readonly recipient: string;
  /** The servers that have not confirmed it, each with the reason. */
  readonly unreached: readonly string[];
  /** Set once a key has been replaced. */
  readonly replacement?: KeyReplacement | undefined;
}

export interface KeyReplacement {
  /** The file also has the former key, because the servers were about to forget it. */
  readonly hasFormerKey: boolean;
  /** See `RecoveryKey`. */
  readonly exposedSecretsKeys: readonly string[];
  /** Undefined if the servers have not shown in time that their backups use the new key. */
  readonly backups: ScheduleReport | undefined;
}

interface KeyPair {
  readonly recipient: string;
  readonly content: string;
}

/** A server writes its keyring between two passes of its reconciler. */
const requestTimeoutMs = 30_000;
const statusWaitMsMax = 5_000;
/** The first backup for a new key is a whole snapshot. */
const switchWaitMsMax = 120_000;
const pollMs = 200;

export async function exportRecoveryKey(
  cluster: ClusterConnection,
  file: string,
  options: RecoveryExportOptions,
): Promise<RecoveryExport> {
  if (!deploymentOf(cluster).preparesForLoss) {
    throw new OperationError("unsupported", "a local cluster has no recovery key", {
      remedy: "give its backups their keys with `triarch snapshot schedule --key-file`",
    });
  }
  await requireOutsideDataDirectory(cluster, file);
  const { key: current } = await exchange(cluster, undefined);
  const { recipient, content } = cluster.platform.files.existsSync(file)
    ? await exportedBefore(cluster.platform, file, current, options)
    : await writeKeyFile(cluster.platform, file, await keyToExport(current, options));
  const identity = options.keep === true ? content : undefined;
  const version = (current?.version ?? 1) + 1;
  const history = await historyAfter(cluster, current, recipient);
  const exported: RecoveryKey = { version, recipient, identity, isExported: true, ...history };
  const before = await readBackups(cluster);
  const { key, unreached } = await exchange(cluster, exported);
  if (key?.recipient !== recipient) {
    throw new OperationError("rejected", `another export replaced the recovery key, so ${file} opens no new backup`, {
      remedy: "use the file of that export, or repeat this one with --new and another file",
    });
  }
  const { retired = [], exposedSecretsKeys = [] } = exported;
  const mustSwitch = retired.length > 0 && before !== undefined && unreached.length === 0;
  // So that a `status` that follows shows it. Without a quorum it does not, and the export is valid all the same.
  const backups = await untilBackups(
    cluster,
    mustSwitch ? switchWaitMsMax : statusWaitMsMax,
    (now) => showsKey(now, exported) && (!mustSwitch || hasSwitched(before, now)),
  );
  if (retired.length === 0) return { recipient, unreached };
  const hasFormerKey = (await recipientsOf(file, { platform: cluster.platform })).some((own) => retired.includes(own));
  return { recipient, unreached, replacement: { hasFormerKey, exposedSecretsKeys, backups } };
}

async function historyAfter(
  cluster: ClusterConnection,
  current: RecoveryKey | undefined,
  recipient: string,
): Promise<Pick<RecoveryKey, "retired" | "exposedSecretsKeys">> {
  if (current === undefined) return { retired: [] };
  if (current.recipient === recipient)
    return { retired: current.retired, exposedSecretsKeys: current.exposedSecretsKeys };
  const { current: encrypting, next } = await cluster.readSecretsKeys();
  return {
    retired: [...(current.retired ?? []), current.recipient],
    exposedSecretsKeys: [encrypting, next].filter((name) => name !== undefined),
  };
}

/** The newest that a responding server has. */
export async function readRecoveryKey(cluster: ClusterConnection): Promise<RecoveryKey | undefined> {
  return (await exchange(cluster, undefined)).key;
}

async function requireOutsideDataDirectory({ platform, directory }: ClusterConnection, file: string): Promise<void> {
  if (file === "/dev/stdout") throw usageError("the key must be on a disk before the servers forget it", "name a file");
  const folder = await platform.files.realpath(dirname(file)).catch((cause: unknown) => {
    throw cannotWrite(file, cause);
  });
  if (
    directory !== undefined &&
    join(folder, "/").startsWith(join(await platform.files.realpath(directory.paths.root), "/"))
  )
    throw usageError(`${file} would be lost with the data directory`, "name a file outside it");
}

async function keyToExport(current: RecoveryKey | undefined, options: RecoveryExportOptions): Promise<KeyPair> {
  if (current === undefined || options.new === true) {
    const created = await generateAgeKey();
    // Older backups need the former key, which the servers are about to forget.
    return { ...created, content: created.content + (current?.identity ?? "") };
  }
  if (current.identity !== undefined) return { recipient: current.recipient, content: current.identity };
  throw new OperationError(
    "notFound",
    `the recovery key ${current.recipient} has been exported and has left the servers`,
    {
      remedy: "copy the exported file; if that is lost, pass --new",
    },
  );
}

async function exportedBefore(
  platform: Platform,
  file: string,
  current: RecoveryKey | undefined,
  options: RecoveryExportOptions,
) {
  const recipients = await recipientsOf(file, { platform }).catch((): string[] => []);
  const isCurrent = current !== undefined && recipients.includes(current.recipient);
  if (isCurrent && options.new !== true)
    return { recipient: current.recipient, content: `${(await readIdentities(platform, file)).join("\n")}\n` };
  throw new OperationError("alreadyExists", `${file} exists`, {
    remedy: `choose another name; backups may depend on that key${isCurrent ? ". To finish an interrupted export, omit --new" : ""}`,
  });
}

async function writeKeyFile(platform: Platform, file: string, key: KeyPair): Promise<KeyPair> {
  try {
    await platform.files.writeFile(file, key.content, { flag: "wx", mode: 0o600, flush: true });
    await syncPath(dirname(file), { platform });
    return key;
  } catch (cause) {
    throw cannotWrite(file, cause);
  }
}

function cannotWrite(file: string, cause: unknown): OperationError {
  const remedy = "name another file; nothing was changed";
  return new OperationError("unwritable", `cannot write ${file}: ${messageOf(cause)}`, { remedy, cause });
}

async function exchange({ platform, servers, adminTls }: ClusterConnection, offered: RecoveryKey | undefined) {
  const tls = await adminTls();
  let merged = emptyKeyring;
  const unreached: string[] = [];
  const calls = servers.map(async ({ name, apiUrl }) => {
    try {
      const { key } = await callPeer<{ key?: RecoveryKey }>(
        apiUrl,
        tls,
        "recovery-key",
        { key: offered },
        { timeoutMs: requestTimeoutMs, platform },
      );
      merged = withRecoveryKey(merged, key);
    } catch (error) {
      unreached.push(`${name}: ${messageOf(error)}`);
    }
  });
  await Promise.all(calls);
  if (unreached.length < servers.length) return { key: merged.recovery, unreached };
  throw new OperationError("unavailable", `no server provides the recovery key: ${unreached.join("; ")}`, {
    remedy: "start the servers, and repeat the command",
  });
}

function readBackups(cluster: ClusterConnection): Promise<ScheduleReport | undefined> {
  return readRecords(cluster).then(
    (records) => scheduleReportOf(records, cluster),
    () => undefined,
  );
}

/** @returns undefined after the time limit */
function untilBackups(
  cluster: ClusterConnection,
  waitMsMax: number,
  isReached: (report: ScheduleReport) => boolean,
): Promise<ScheduleReport | undefined> {
  return pollUntil(cluster.platform, { timeoutMs: waitMsMax, intervalMs: pollMs }, async () => {
    const report = await readBackups(cluster);
    return report !== undefined && isReached(report) ? report : undefined;
  });
}

function showsKey({ leader }: ScheduleReport, { recipient, identity }: RecoveryKey): boolean {
  const shown = leader?.recoveryKey;
  return shown?.isExported === true && shown.recipient === recipient && shown.isOnServers === (identity !== undefined);
}

/** Each export starts a new series of backups that are encrypted with age, and only that series has the new recipients. */
function hasSwitched(before: ScheduleReport, { schedule, last, destinations = [] }: ScheduleReport): boolean {
  if (schedule?.recipients === undefined || schedule.recipients.length === 0) return true;
  const hasFollowed = ({ member, location }: DestinationRecord): boolean =>
    destinations.some((now) => now.location === location && (now.member === member || location === schedule.s3?.url));
  // With a shared directory only the leader writes, whichever server that is by now.
  const writers = before.destinations?.filter(({ restorableFromMs }) => restorableFromMs !== undefined) ?? [];
  return last?.series !== before.last?.series && (writers.length < 2 || writers.every(hasFollowed));
}
