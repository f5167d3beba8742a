// Builds new stores beside the old ones, then switches to them in one crash-safe step.
import { commitReplacement, keptFolders } from "@triarch/backups";
import { confinedPath } from "@triarch/base";
import {
  copyDatabase,
  memberDataDir,
  restoreMember,
  type RestoreMemberOptions,
  type RestoreResult,
} from "@triarch/etcd-server";
import { writeStoreTag } from "@triarch/host-files";
import type { Settings } from "@triarch/plans";
import { ensurePrivateDirectory, writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { fullDiskFailure } from "../source/full-disk.ts";
import type { Target } from "./target.ts";
import { storeFolders, type Workspace } from "./workspace.ts";

/**
 * A rebuilt store continues at the current time multiplied by this rate, which no cluster sustains. A fixed bump is not
 * enough: after an earlier restore or recovery, clients hold revisions above the snapshot's plus the bump, and their
 * watches would wait for a future revision and miss every event. The lost stores cannot tell how far they got.
 */
const revisionsPerMs = 100;

/** Writes the first store from a snapshot whose checksum has been verified, and copies it for the other members. */
export async function stageStores(
  platform: Platform,
  { root, staged }: Workspace,
  { members, clusterToken, stores }: Target,
  options: Pick<RestoreMemberOptions, "file" | "review" | "onProgress">,
): Promise<RestoreResult> {
  const [dataDir = staged, ...others] = stores.map((store) => confinedPath(staged, store, { allowRoot: true }));
  try {
    const result = await restoreMember(platform, {
      ...options,
      dataDir,
      members,
      clusterToken,
      skipHashCheck: true,
      continueAtRevision: platform.clock.nowMs() * revisionsPerMs,
    });
    for (const other of others) {
      await ensurePrivateDirectory(memberDataDir(other).root, { platform });
      await copyDatabase({ from: memberDataDir(dataDir).database, to: memberDataDir(other).database }, { platform });
    }
    return result;
  } catch (error) {
    throw fullDiskFailure(root, error) ?? error;
  }
}

/** Paths are relative to the data directory. */
export interface Changes {
  readonly operation: "restore" | "recover" | "repair";
  readonly settings?: Settings;
  readonly files?: ReadonlyMap<string, Uint8Array | string>;
  readonly remove?: readonly string[];
}

/** The caller holds the stores' locks. @returns the folders that keep what was replaced */
export async function installStores(
  platform: Platform,
  { root, staged }: Workspace,
  { stores, owners = [], description }: Target,
  changes: Changes,
): Promise<readonly string[]> {
  for (const [i, owner] of owners.entries()) {
    await writeStoreTag(confinedPath(staged, stores[i] ?? ""), { owner, phase: "restored" }, { platform });
  }
  const files = new Map(changes.files);
  if (description !== undefined) {
    // Installed last: without this file, no command starts the directory.
    const spec = { ...description.spec, settings: { ...description.spec.settings, ...changes.settings } };
    files.set(description.file, `${JSON.stringify(spec, undefined, 2)}\n`);
  }
  for (const [path, content] of files) await writePrivateFile(confinedPath(staged, path), content, { platform });
  const install = [...stores.map((store) => memberDataDir(store).root), ...files.keys()];
  const remove = [...(await storeFolders(platform, root)), ...(changes.remove ?? [])].filter(
    (path) => !install.includes(path),
  );
  const keptIn = `before-${changes.operation}-${new Date(platform.clock.nowMs()).toISOString().replaceAll(/[:.]/g, "-")}`;
  await commitReplacement(root, { keptIn, install, remove }, { platform });
  return keptFolders(root, { keptIn, install, remove }, { platform });
}
