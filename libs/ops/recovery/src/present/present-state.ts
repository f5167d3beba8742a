// A restore brings back the objects of the past, but not its backup policy or its access. Those are read from the newest
// state of the cluster that can still be found: in the store that is replaced, or at the end of the archive.
import { backupKeyPrefix, policyStateOf, type PolicyState } from "@triarch/backups";
import type { EncryptionConfiguration } from "@triarch/encryption";
import { liveRows, salvageMember, type LiveRow, type SalvagedMember } from "@triarch/etcd-server";
import type { Holders } from "@triarch/failover";
import { readKeyring, type DirectoryOf } from "@triarch/host-files";
import { messageOf } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { encryptionConfiguration } from "../source/bundle.ts";
import { deploymentOf } from "../stores/deployment.ts";
import { endpointsIn, slicePrefix } from "../rows/pod-endpoints.ts";
import { EditableRows } from "../rows/row-edits.ts";
import type { OpenContext } from "../source/snapshot-file.ts";
import { openSnapshot, type OpenSnapshot, type SourceOptions } from "../source/source.ts";
import { holderPrefixes, holdersIn } from "./forget-holders.ts";
import { accessIn, accessPrefixes, type Access } from "./keep-access.ts";
import { holdingsIn, volumePrefix, type Holdings } from "./keep-holdings.ts";

export interface PresentState extends PolicyState {
  readonly revision: number;
  readonly access: Access;
  /** Which pod has which address in a Service. */
  readonly endpoints: ReadonlySet<string>;
  readonly holders: Holders;
  readonly holdings: Holdings;
}

export type OldStore = PresentState & Pick<SalvagedMember, "members">;

const prefixes = [backupKeyPrefix, ...accessPrefixes, ...holderPrefixes, slicePrefix, volumePrefix];

/** Damaged keys must not block the restore that replaces them. */
export function ownEncryption(
  platform: Platform,
  { paths, spec }: DirectoryOf<"local" | "server">,
): Promise<EncryptionConfiguration | undefined> {
  return readKeyring(paths.pki, { platform })
    .then((keyring) => encryptionConfiguration(platform, undefined, new Map(), spec.settings, keyring))
    .catch(() => undefined);
}

/** The most recent of the directory's stores that can still be read. */
export async function readOldStore(
  platform: Platform,
  directory: DirectoryOf<"local" | "server">,
  scratchDir: string,
): Promise<OldStore | undefined> {
  const encryption = await ownEncryption(platform, directory);
  const stores: OldStore[] = [];
  for (const dataDir of deploymentOf(directory).stores.values()) {
    const rows = new Map<string, LiveRow>();
    const inspect = { prefixes, visit: (row: LiveRow) => void rows.set(row.key, row) };
    const salvaged = await salvageMember({ dataDir, scratchDir, inspect }, { platform }).catch(() => undefined);
    if (salvaged !== undefined)
      stores.push({ ...stateOf(salvaged.revision, rows, encryption), members: salvaged.members });
  }
  return newestOf(stores);
}

/** Cost: a second pass over the archive, unless `snapshot` is its end. */
export async function readArchiveEnd(
  platform: Platform,
  snapshot: OpenSnapshot,
  encryptionOf: (opened: OpenSnapshot) => Promise<EncryptionConfiguration | undefined>,
  options: SourceOptions,
  context: OpenContext,
): Promise<PresentState | undefined> {
  if (snapshot.archive === undefined) return undefined;
  const { location, cluster, presentHistory, newestRevision, isPresent = true } = snapshot.archive;
  const { toTime: _time, note, ...access } = options;
  try {
    const end = { ...access, cluster, history: presentHistory, latest: false, toRevision: newestRevision };
    await using later =
      isPresent && snapshot.point?.revision === newestRevision
        ? undefined
        : await openSnapshot(location, end, { ...context, platform });
    return stateOf(newestRevision, await rowsOf(later ?? snapshot), await encryptionOf(later ?? snapshot));
  } catch (error) {
    context.signal?.throwIfAborted();
    note?.(
      `warning: agents and join tokens that were removed after this point may be back, and later agents need a new token: ${messageOf(error)}`,
    );
    return undefined;
  }
}

/**
 * For a snapshot that belongs to no archive, and a store that is lost: the end of the data directory's own backups.
 * @returns undefined if there are none, or they cannot be read, which the restore's report then says
 */
export async function readOwnBackups(
  platform: Platform,
  { paths, spec }: DirectoryOf<"local" | "server">,
  encryptionOf: (opened: OpenSnapshot) => Promise<EncryptionConfiguration | undefined>,
  { keyFile, quotaBackendBytes }: SourceOptions,
  context: OpenContext,
): Promise<PresentState | undefined> {
  try {
    const options = { keyFile, quotaBackendBytes, cluster: spec.clusterId, latest: true };
    await using end = await openSnapshot(paths.snapshots, options, { ...context, platform });
    return stateOf(end.point?.revision ?? 0, await rowsOf(end), await encryptionOf(end));
  } catch {
    context.signal?.throwIfAborted();
    return undefined;
  }
}

async function rowsOf({ reader }: OpenSnapshot): Promise<ReadonlyMap<string, LiveRow>> {
  const rows = new Map<string, LiveRow>();
  for await (const row of liveRows(reader, (key) => prefixes.some((prefix) => key.startsWith(prefix))))
    rows.set(row.key, { ...row, value: new Uint8Array(row.value) });
  return rows;
}

/** For states of one line of histories. A restore raises the revision, so the highest is the newest. */
export function newestOf<State extends { readonly revision: number }>(
  states: readonly (State | undefined)[],
): State | undefined {
  return states.filter((state) => state !== undefined).sort((left, right) => right.revision - left.revision)[0];
}

function stateOf(
  revision: number,
  rows: ReadonlyMap<string, LiveRow>,
  encryption: EncryptionConfiguration | undefined,
): PresentState {
  const values = new Map([...rows].map(([key, { value }]) => [key, value]));
  const objects = new EditableRows(values, encryption);
  return {
    revision,
    ...policyStateOf((key) => rows.get(key)),
    access: accessIn(objects),
    holders: holdersIn(objects),
    holdings: holdingsIn(objects),
    endpoints: endpointsIn(objects),
  };
}
