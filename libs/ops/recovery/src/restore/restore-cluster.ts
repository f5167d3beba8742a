// `triarch snapshot restore` of a whole cluster, in place or into an empty directory.
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { openAdminAccess } from "@triarch/cluster-api";
import { guardNamespace, rosterName } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import {
  newClusterSpec,
  newHostDefaults,
  requireDataDirectory,
  settingsFromFlags,
  type BundleManifest,
  type ClusterSpec,
  type DirectoryOf,
  type Runtime,
} from "@triarch/host-files";
import { firstIncarnation, setting, type ServerEndpoint, type Settings } from "@triarch/plans";
import { bytesText, isCode, OperationError, printable, usageError, type Progress } from "@triarch/reporting";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import { bundledSettings, encryptionConfiguration, readManifest } from "../source/bundle.ts";
import { ContentReview } from "../validation/content-review.ts";
import { settingsOfCopy } from "../copy/copy-configuration.ts";
import { copyEditors } from "../copy/copy-rows.ts";
import { heldNotice } from "../copy/copy-workloads.ts";
import { moveReport, moveReportFile, moveSummary, planForeignMove } from "./foreign-cluster.ts";
import { earlierTokenKeysFile } from "./import-pki.ts";
import { installStores, stageStores } from "../stores/install.ts";
import { joiningTarget, requireSharedKeys, serverToJoin, type FirstServerOptions } from "./joining-server.ts";
import { memberWithQuorum } from "../stores/live-members.ts";
import { withoutOldComponents } from "./old-certificates.ts";
import { nodeNameWarning, requireOldNodeName, type NewNodes } from "./old-node-names.ts";
import { originalCluster, requireOriginalStopped, SnapshotServers } from "./original-cluster.ts";
import { presentEditors } from "../present/editors.ts";
import { readOldStore, type OldStore } from "../present/present-state.ts";
import { withWorkerOf } from "./rebuilt-worker.ts";
import { restoredKeys, type KeyOptions } from "./restored-keys.ts";
import { FileRequests } from "../rows/file-requests.ts";
import { EditingReview } from "../rows/row-edits.ts";
import { workersFor } from "../validation/row-validator.ts";
import { openSnapshot, type OpenSnapshot, type SourceOptions } from "../source/source.ts";
import { withStoreMembers } from "../stores/store-servers.ts";
import { localTarget, nextSteps, serverTarget, withOriginal, type Target } from "../stores/target.ts";
import { validateBundle, type BundleChecks } from "./validate-bundle.ts";
import { volumeSourcesEditor } from "./volume-sources.ts";
import { openWorkspace } from "../stores/workspace.ts";

export interface ClusterRestoreOptions extends SourceOptions, KeyOptions, BundleChecks, FirstServerOptions {
  readonly dataDir: string;
  readonly masters?: number;
  readonly workers?: number;
  readonly runtime?: Runtime;
  readonly basePort?: number;
  readonly name?: string;
  readonly advertiseAddress?: string;
  /** Settings that the server cannot change once it has a store. The other options override them. */
  readonly fixedSettings?: Settings;
  /** All settings of the file that the server will start with. A move takes its restrictions from them. */
  readonly configuredSettings?: Settings;
  /** The restrictions of a cluster of another distribution that the operator does without. */
  readonly dropRestriction?: readonly string[];
  /** False omits the backup policy, so that the servers' settings apply. */
  readonly schedule?: boolean;
  /** The result is another cluster, which neither supersedes nor touches the original. */
  readonly copy?: boolean;
}

/** Their holders are stopped; the new components would wait for these to expire. */
const electionLeases = ["kube-scheduler", "kube-controller-manager"].map(
  (name) => `/registry/leases/kube-system/${name}`,
);
/** Without it, the commitments that guards made in the past prove nothing (ADR 23). */
const witnessRoster = `/registry/configmaps/${guardNamespace}/${rosterName}`;

type Directory = DirectoryOf<"local" | "server" | "empty">;

/** Existing data changes only after the snapshot has been validated and written. @returns the operator's next steps */
export async function restoreCluster(
  location: string,
  options: ClusterRestoreOptions,
  progress: Progress,
  { platform, signal }: WithPlatform & Abortable,
): Promise<string> {
  const flags = settingsFromFlags(options, ["name", "advertise-address", "cluster-cidr", "quota-backend-bytes"]);
  const given = { ...options.fixedSettings, ...flags };
  await using workspace = await openWorkspace(platform, options.dataDir);
  const found = await requireDataDirectory(options.dataDir, ["local", "server", "empty"], { platform });
  const firstServer = serverToJoin(found, options);
  await workspace.lockStores();
  const oldStore = found.kind === "empty" ? undefined : await readOldStore(platform, found, workspace.scratch);
  const directory = found.kind === "server" ? withStoreServers(found, oldStore) : found;
  if (directory.kind === "server" && firstServer === undefined)
    await requireOthersStopped(platform, options.dataDir, directory.spec.servers);
  const current = directory.kind === "empty" ? {} : directory.spec.settings;
  const quotaBackendBytes = setting({ ...current, ...given }, "quota-backend-bytes");
  await using snapshot = await progress.step(
    "Reading the snapshot",
    (step) =>
      openSnapshot(
        location,
        { ...options, quotaBackendBytes },
        { scratchDir: workspace.scratch, signal, onProgress: (size) => step.detail(bytesText(size)), platform },
      ),
    ({ source }) => bytesText(source.sizeBytes),
  );
  const { attachments, file } = snapshot;
  await validateBundle(attachments, options);
  requireSharedKeys(options, readManifest(attachments));
  const { settings, files, remove, keyring, ownConfiguration, leftOut } = await configuration(
    platform,
    directory,
    snapshot,
    options,
  );
  const target = targetOf(platform, directory, readManifest(attachments), { ...settings, ...given }, options);
  if (firstServer !== undefined) {
    const joining = joiningTarget(target, firstServer);
    signal?.throwIfAborted();
    const kept = await installStores(platform, workspace, joining, { operation: "restore", files, remove });
    return `Prepared ${workspace.root} to join ${firstServer}, which restores the store.\n${nextSteps(joining, options.dataDir, kept)}`;
  }
  const encryption = await encryptionConfiguration(platform, ownConfiguration, attachments, current, keyring);
  const facts = { directory, oldStore, snapshot, keyring, ownConfiguration };
  const inSnapshot = new SnapshotServers();
  const { editors, presentServers } =
    options.copy === true
      ? { editors: copyEditors, presentServers: [] }
      : await presentEditors(
          platform,
          facts,
          { ...options, quotaBackendBytes },
          { scratchDir: workspace.scratch, signal },
        );
  const choices = { given: { ...current, ...options.configuredSettings }, dropped: options.dropRestriction ?? [] };
  const move = await planForeignMove(snapshot.reader, encryption, choices, { signal });
  if (move !== undefined) {
    requireOldNodeName(move.changes, nodesOf(target), directory.kind !== "empty" || given.name !== undefined);
    files.set(moveReportFile, moveReport(move));
  }
  const workers = workersFor(platform, snapshot.source.sizeBytes);
  await using review = new ContentReview(platform, {
    encryption,
    workers,
    dropUnreadable: options.dropUnreadable === true,
    omit: [...electionLeases, witnessRoster],
  });
  const sources = volumeSourcesEditor(
    platform,
    snapshot,
    options,
    found.kind === "empty" ? undefined : found.spec.clusterId,
  );
  const fileRequests = new FileRequests({
    id: platform.random.uuid(),
    asOf: options.latest === true ? "latest" : (snapshot.point?.atMs ?? "snapshot"),
    isCopy: options.copy === true,
  });
  // The volumes of another distribution are in no backup of ours.
  const allEditors = [...editors, sources, ...(move === undefined ? [fileRequests] : []), inSnapshot];
  const editing = new EditingReview(review, allEditors, encryption, move?.rows);
  await progress.step(
    "Validating and writing rows",
    (step) => {
      const onProgress = (rows: number): void => {
        signal?.throwIfAborted();
        step.detail(`${rows} rows`);
      };
      return stageStores(platform, workspace, target, { file, review: editing, onProgress });
    },
    (result) => `${result.rows} rows, revision ${result.snapshotRevision} continues at ${result.revision}`,
  );
  for (const warning of review.warnings) progress.note(warning);
  // As late as possible, because writing a large store takes minutes.
  const original =
    options.copy === true
      ? undefined
      : await originalCluster(platform, { directory, attachments, inSnapshot, presentServers });
  if (original !== undefined)
    await progress.step("Confirming that the original is stopped", () =>
      requireOriginalStopped(original, { platform, signal }),
    );
  signal?.throwIfAborted();
  const fromRows = review.serviceCidr === undefined ? {} : { "service-cidr": review.serviceCidr };
  // A directory that is not empty keeps its own components' certificates, which may be older.
  const hasOldCa = move !== undefined && files.has("pki/ca.crt") && directory.kind === "empty";
  const cutoff = hasOldCa ? withoutOldComponents(platform.clock.nowMs()) : {};
  const kept = await installStores(platform, workspace, withOriginal(target, original), {
    operation: "restore",
    settings: { ...move?.settings, ...cutoff, ...fromRows },
    files,
    remove,
  });
  const report =
    options.copy === true
      ? [
          "The copy leaves out:",
          "  the CAs and the service account key; it creates its own, so neither cluster accepts the other's kubeconfigs and tokens",
          ...[...leftOut, ...editing.report].map((line) => `  ${line}`),
          ...heldNotice,
        ]
      : editing.report;
  const next = nextSteps(target, options.dataDir, kept, { isCopy: options.copy === true });
  const moved = move === undefined ? [] : moveSummary(move, workspace.root);
  const unmatched = move === undefined ? [] : nodeNameWarning(move.changes, nodesOf(target));
  return [
    `Restored into ${workspace.root}.`,
    ...[...moved, ...report, ...fileRequests.lines, ...unmatched].map(printable),
    next,
  ].join("\n");
}

function nodesOf({ description }: Target): NewNodes {
  const { spec } = assertDefined(description, "a restored cluster has a description");
  return "masters" in spec
    ? { kind: "local", names: spec.workers.map(({ name }) => name) }
    : { kind: "server", name: spec.name };
}

/** Adds the servers that only the old store knows, if it can still be read. */
function withStoreServers(directory: DirectoryOf<"server">, old: OldStore | undefined): DirectoryOf<"server"> {
  const { spec } = directory;
  return { ...directory, spec: { ...spec, servers: withStoreMembers(spec.servers, old?.members ?? []) } };
}

async function requireOthersStopped(
  platform: Platform,
  dataDir: string,
  servers: readonly ServerEndpoint[],
): Promise<void> {
  const access = await openAdminAccess(dataDir, { platform }).catch((error: unknown) => {
    if (!isCode(error, "ENOENT")) throw error; // A server that has never started has no client certificate.
  });
  const member = access ? await memberWithQuorum({ ...access, servers }) : undefined;
  if (member === undefined) return;
  throw new OperationError(
    "quorumIntact",
    `${member.name} still has a quorum, so a restore here would create a second cluster`,
    {
      remedy: "stop every server first; nothing was changed",
    },
  );
}

/** The settings and credentials after the restore. Flags override the backup, which overrides the directory. */
async function configuration(
  platform: Platform,
  directory: Directory,
  { attachments, recovery, reader }: OpenSnapshot,
  options: ClusterRestoreOptions,
) {
  const { root } = directory.paths;
  const own = directory.kind === "empty" ? undefined : directory.spec;
  // The recovery files may be another server's. A server of the same cluster takes only the keys of the rows from them.
  const hasOwnSettings = recovery !== undefined && own?.clusterId === readManifest(attachments)?.clusterId;
  const isTaken = (name: string): boolean =>
    hasOwnSettings ? name === "encryption-provider-config" : name !== "standby";
  const { settings: bundled, files } = bundledSettings(attachments, root, isTaken);
  const manifest = readManifest(attachments);
  const isRebuiltServer =
    !hasOwnSettings &&
    manifest !== undefined &&
    manifest.local === undefined &&
    options.copy !== true &&
    !wantsLocalCluster(directory, options);
  const name = serverName(platform, directory, options);
  const merged = { ...own?.settings, ...bundled };
  const settings = { ...(isRebuiltServer ? await withWorkerOf(name, merged, reader) : merged) };
  const keys = await restoredKeys(platform, directory, attachments, options);
  if (keys.ownConfiguration !== undefined) {
    const path = "pki/encryption-provider-config-0";
    files.set(path, await platform.files.readFile(keys.ownConfiguration));
    settings["encryption-provider-config"] = join(root, path);
  }
  if (keys.files.has(earlierTokenKeysFile))
    settings["service-account-key-file"] = [
      settings["service-account-key-file"] ?? [],
      join(root, earlierTokenKeysFile),
    ].flat();
  const taken = options.copy === true ? settingsOfCopy(settings) : { settings, leftOut: [] };
  return { ...keys, ...taken, files: new Map([...files, ...keys.files]) };
}

function targetOf(
  platform: Platform,
  directory: Directory,
  bundle: BundleManifest | undefined,
  settings: Settings,
  options: ClusterRestoreOptions,
): Target {
  const wantsLocal = wantsLocalCluster(directory, options);
  const wantsServer = directory.kind === "server" || (options.advertiseAddress ?? options.name) !== undefined;
  if (wantsLocal && wantsServer) {
    throw usageError(
      "--masters, --workers and --base-port apply to a local cluster; --name and --advertise-address to a server",
    );
  }
  const isServerBundle = bundle !== undefined && bundle.local === undefined;
  if (wantsLocal || !(wantsServer || isServerBundle)) {
    return localTarget(platform, {
      ...localSpec(platform, directory.kind === "local" ? directory.spec : undefined, bundle, options),
      settings,
    });
  }
  const old = directory.kind === "server" ? directory.spec : undefined;
  const address = options.advertiseAddress ?? old?.address;
  if (address === undefined)
    throw usageError("a server needs its address", "pass --advertise-address IP, or --masters N for a local cluster");
  const originalId = options.copy === true ? undefined : (bundle?.clusterId ?? old?.clusterId);
  const clusterId = originalId ?? platform.random.bytes(3).toString("hex");
  const highestKnown = Math.max(bundle?.incarnation ?? 0, old?.incarnation?.number ?? 0);
  return serverTarget(
    platform,
    {
      ...(old ?? { defaults: newHostDefaults }),
      ...(options.copy === true && { sharedSettings: undefined }),
      formatVersion: 1,
      role: "server",
      name: serverName(platform, directory, options),
      address,
      clusterId,
      incarnation: { ...firstIncarnation(clusterId), number: highestKnown },
      settings: { ...settings, ...(options.runtime && { runtime: options.runtime }) },
    },
    old,
  );
}

function wantsLocalCluster(
  { kind }: Directory,
  { masters: servers, workers, basePort }: ClusterRestoreOptions,
): boolean {
  return kind === "local" || (servers ?? workers ?? basePort) !== undefined;
}

function serverName(platform: Platform, directory: Directory, { name }: ClusterRestoreOptions): string {
  return name ?? (directory.kind === "server" ? directory.spec.name : platform.os.hostname().toLowerCase());
}

function localSpec(
  platform: Platform,
  old: ClusterSpec | undefined,
  bundle: BundleManifest | undefined,
  options: ClusterRestoreOptions,
): ClusterSpec {
  const hasContainers = platform.process.getuid?.() === 0 && process.platform === "linux";
  const base = old
    ? { masters: old.masters.length, workers: old.workers.length, runtime: old.runtime, basePort: old.balancedPort }
    : (bundle?.local ??
      ({ masters: 3, workers: 2, runtime: hasContainers ? "docker" : "hollow", basePort: 6443 } as const));
  const {
    masters: servers = base.masters,
    workers = base.workers,
    runtime = base.runtime,
    basePort = base.basePort,
  } = options;
  const shape = { masters: servers, workers, runtime, basePort };
  if (old === undefined || options.copy === true) return newClusterSpec(shape, { platform });
  return isDeepStrictEqual(shape, base) ? old : { ...newClusterSpec(shape, { platform }), clusterId: old.clusterId };
}
