// Reads the recovery files beside a cluster's backups, and combines them into the attachments of a bundle: the newest
// CAs and settings, with every key of Secrets and every revocation that any of them has.
import {
  ArchiveReader,
  type Attachments,
  type ChangeSource,
  cipherOf,
  historyOfSeries,
  type PolicyState,
  protectionOf,
  type RecoveryContent,
  type RecoveryFile,
  sealingKeyName,
} from "@triarch/backups";
import { utf8 } from "@triarch/base";
import { keyringName } from "@triarch/host-files";
import { isEmptyKeyring, mergeKeyrings, withSecretsKeys, withVolumeKeys, type Keyring } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import { encodeLedger, mergeLedgers } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { bundledKeyring, bundledLedger, readManifest } from "./bundle.ts";

export interface RecoveryFiles {
  /** Those that the key opens, newest first. */
  readonly opened: readonly (RecoveryFile & RecoveryContent)[];
  /** Why the newest is not among them. */
  readonly problem: string | undefined;
}

/** Older ones add nothing: keys and revocations are carried forward. */
const newestMax = 12;
const ofSeriesMax = 3;
const encryptionSetting = "encryption-provider-config";
const encryptionName = `files/${encryptionSetting}-0`;

/**
 * @param series of the snapshot
 * @param histories the present one first. The others add their revocations and their keys of Secrets.
 * @returns undefined without a key, and for backups that have no recovery files
 */
export async function readRecoveryFiles(
  platform: Platform,
  archive: ChangeSource,
  series: string | undefined,
  histories: readonly string[] = [],
): Promise<RecoveryFiles | undefined> {
  const ageOf = (file: RecoveryFile): number => histories.indexOf(historyOfSeries(file.series));
  const all = archive.catalog.recoveryFiles().sort((left, right) => ageOf(left) - ageOf(right));
  const [newest] = all;
  if (newest === undefined || archive.keyFile === undefined) return undefined;
  const cipher = await protectionOf(archive.keyFile, { platform }).then(cipherOf, () => "age");
  const candidates = all.filter((file) => file.cipher === cipher);
  const ofSeries = candidates.filter((file) => file.series === series).slice(0, ofSeriesMax);
  const ofHistories = [...Map.groupBy(candidates, ageOf).values()].flatMap((files) => files.slice(0, 1));
  const reader = new ArchiveReader(platform, archive);
  const opened: (RecoveryFile & RecoveryContent)[] = [];
  const failures: string[] = [];
  for (const file of new Set([...candidates.slice(0, newestMax), ...ofSeries, ...ofHistories.slice(0, newestMax)])) {
    try {
      opened.push({ ...file, ...validated(await reader.recoveryFile(file)) });
    } catch (error) {
      archive.signal?.throwIfAborted();
      failures.push(messageOf(error));
    }
  }
  if (opened[0]?.revision === newest.revision && opened[0].atMs === newest.atMs) return { opened, problem: undefined };
  const reason = failures[0] ?? "it is encrypted for another key";
  const problem = `the newest keys and revocations are missing, because ${archive.folder.locationOf(newest.name)} cannot be read: ${reason}`;
  return { opened, problem };
}

/** @param bundled the snapshot's own attachments; empty unless it is a bundle */
export function withRecoveryFiles(
  bundled: Attachments,
  recovery: RecoveryFiles | undefined,
  series: string | undefined,
): Attachments {
  const [newest, ...older] = recovery?.opened ?? [];
  if (newest === undefined) return bundled;
  const ofSeries = recovery?.opened.find((file) => file.series === series)?.files;
  // The recovery files of a series that began later may all be gone. The bundle's keys are then the newer ones.
  const isBundleNewer = bundled.size > 0 && bundledKeyring(bundled).serial > bundledKeyring(newest.files).serial;
  const combined = new Map(isBundleNewer ? bundled : newest.files);
  const sources = [newest.files, ...older.map(({ files }) => files), bundled];

  let keyring: Keyring = bundledKeyring(combined);
  for (const file of older)
    if (file.series === newest.series) keyring = mergeKeyrings(keyring, bundledKeyring(file.files));
  for (const { secrets, volumeKeys } of sources.map((files) => bundledKeyring(files)))
    keyring = withVolumeKeys(withSecretsKeys(keyring, secrets.keys), volumeKeys);
  if (!isEmptyKeyring(keyring)) combined.set(`pki/${keyringName}`, utf8(JSON.stringify(keyring)));
  // Nothing expires here, since this machine's clock may be wrong.
  combined.set("pki/ledger.json", utf8(encodeLedger(mergeLedgers(sources.map(bundledLedger), 0))));
  return withEncryptionFile(combined, bundled.get(encryptionName) ?? ofSeries?.get(encryptionName));
}

/** The hexadecimal key of a sealed series, which lets the recovery key open it. */
export function sealingKeyOf(recovery: RecoveryFiles | undefined, series: string | undefined): Uint8Array | undefined {
  return recovery?.opened.find((file) => file.series === series)?.files.get(sealingKeyName);
}

export function recordedPolicy(recovery: RecoveryFiles | undefined): (PolicyState & { revision: number }) | undefined {
  return recovery?.problem === undefined ? recovery?.opened[0] : undefined;
}

/** The operator's own configuration may have dropped keys since, so the snapshot needs that of its time. */
function withEncryptionFile(attachments: Map<string, Uint8Array>, content: Uint8Array | undefined): Attachments {
  const manifest = readManifest(attachments);
  if (content === undefined || manifest === undefined) return attachments;
  const settings = { ...manifest.settings, [encryptionSetting]: [encryptionName] };
  return attachments.set(encryptionName, content).set("manifest.json", utf8(JSON.stringify({ ...manifest, settings })));
}

function validated(content: RecoveryContent): RecoveryContent {
  readManifest(content.files);
  bundledKeyring(content.files);
  bundledLedger(content.files);
  return content;
}
