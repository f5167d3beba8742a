// Finds the present state of the cluster, and what a restore must therefore change in the snapshot's rows.
import { snapshotStatus } from "@triarch/bbolt";
import type { DirectoryOf } from "@triarch/host-files";
import type { Keyring } from "@triarch/plans";
import { mergeLedgers, readLedger } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { bundledLedger, encryptionConfiguration, readManifest } from "../source/bundle.ts";
import { withdrawDirectoryRequests } from "../rows/directory-requests.ts";
import { withdrawEndpoints } from "../rows/pod-endpoints.ts";
import { recordedPolicy } from "../source/recovery-files.ts";
import type { RowEditor } from "../rows/row-edits.ts";
import type { OpenContext } from "../source/snapshot-file.ts";
import type { OpenSnapshot, SourceOptions } from "../source/source.ts";
import { forgetHolders } from "./forget-holders.ts";
import { keepAccess, serverAddresses } from "./keep-access.ts";
import { keepHoldings } from "./keep-holdings.ts";
import { keepPolicy, policyFromArchive } from "./keep-policy.ts";
import { newestOf, readArchiveEnd, readOwnBackups, type OldStore } from "./present-state.ts";

export interface RestoreFacts {
  readonly directory: DirectoryOf<"local" | "server" | "empty">;
  readonly oldStore: OldStore | undefined;
  readonly snapshot: OpenSnapshot;
  readonly keyring: Keyring;
  readonly ownConfiguration: string | undefined;
}

export async function presentEditors(
  platform: Platform,
  { directory, oldStore, snapshot, keyring, ownConfiguration }: RestoreFacts,
  options: SourceOptions & { readonly schedule?: boolean },
  context: OpenContext,
): Promise<{ readonly editors: readonly RowEditor[]; readonly presentServers: readonly string[] }> {
  const { archive, attachments, recovery } = snapshot;
  const spec = directory.kind === "empty" ? undefined : directory.spec;
  const clusterId = readManifest(attachments)?.clusterId ?? spec?.clusterId;
  const isInPlace = spec !== undefined && spec.clusterId === clusterId;
  const revision =
    snapshot.point?.revision ?? (isInPlace ? (await snapshotStatus(snapshot.source, undefined)).revision : 0);
  // The revisions of an abandoned history say nothing about the age of the store.
  const isOwnOlder = archive?.isPresent !== false && (oldStore?.revision ?? 0) < revision;
  const own = isInPlace && !isOwnOlder ? oldStore : undefined;

  const isArchiveNewer = (archive?.newestRevision ?? 0) > (own?.revision ?? 0);
  const encryptionOf = (opened: OpenSnapshot) =>
    encryptionConfiguration(platform, ownConfiguration, opened.attachments, spec?.settings, keyring);
  const end = isArchiveNewer ? await readArchiveEnd(platform, snapshot, encryptionOf, options, context) : undefined;
  const recorded = recordedPolicy(recovery);
  // Without a recovery file, the policy may have changed after the last snapshot.
  const archived = recorded === undefined ? end && { ...end, isHeld: true } : newestOf([recorded, end]);
  const found = newestOf([own, archived && policyFromArchive(archived, archive?.location ?? "")]);

  const needsBackups = isInPlace && directory.kind !== "empty" && archive === undefined && oldStore === undefined;
  const backedUp = needsBackups ? await readOwnBackups(platform, directory, encryptionOf, options, context) : undefined;
  const present = end ?? own ?? (backedUp !== undefined && backedUp.revision >= revision ? backedUp : undefined);

  const ownLedger = isInPlace ? await readLedger(directory.paths.pki, 0, { platform }).catch(() => []) : [];
  const editors = [
    keepPolicy({ found, isWanted: options.schedule !== false, continuesCluster: clusterId !== undefined }),
    withdrawEndpoints(present?.endpoints),
    keepAccess(present?.access, mergeLedgers([ownLedger, bundledLedger(attachments)], 0)),
    withdrawDirectoryRequests,
    keepHoldings(present?.holdings),
    forgetHolders(platform, { present: present?.holders, hasLostMachines: directory.kind !== "server" || !isInPlace }),
  ];
  return { editors, presentServers: serverAddresses(present?.access) };
}
