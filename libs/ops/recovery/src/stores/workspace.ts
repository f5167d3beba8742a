// Exclusive access to a data directory for restore, recover and repair.
import { join, relative, resolve } from "node:path";
import { finishReplacement, replacementPaths } from "@triarch/backups";
import { memberDataDir } from "@triarch/etcd-server";
import { clusterPaths, hostPaths } from "@triarch/host-files";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { LevelStoreError, lockLevelDirectory } from "@triarch/store-level";
import { SupervisorClient } from "@triarch/supervisor";

export interface Workspace extends AsyncDisposable {
  readonly root: string;
  readonly staged: string;
  readonly scratch: string;
  /** An earlier run was interrupted after it had committed, and has now been completed. */
  readonly resumed: boolean;
  /** Holds the lock of every store until disposal. @throws OperationError if the cluster is running */
  lockStores(): Promise<void>;
}

/** Excludes other restores, completes a committed one, and discards an uncommitted one. */
export async function openWorkspace(platform: Platform, dataDir: string): Promise<Workspace> {
  const root = resolve(dataDir);
  const { work, staged, scratch, journal } = replacementPaths(root);
  await using cleanup = new AsyncDisposableStack();
  // A directory created here is removed again only if it stays empty.
  if (!platform.files.existsSync(root)) cleanup.defer(() => platform.files.rmdir(root).catch(() => undefined));
  await platform.files.mkdir(work, { recursive: true, mode: 0o700 });
  cleanup.use(
    await lock(
      platform,
      work,
      new OperationError("alreadyRunning", `another restore, recover or repair is running in ${root}`),
    ),
  );
  cleanup.defer(async () => {
    if (!platform.files.existsSync(journal)) await platform.files.rm(work, { recursive: true, force: true });
  });
  const resumed = await finishReplacement(root, { platform });
  for (const folder of [staged, scratch]) {
    await platform.files.rm(folder, { recursive: true, force: true });
    await platform.files.mkdir(folder, { mode: 0o700 });
  }
  const held = cleanup.move();
  return {
    root,
    staged,
    scratch,
    resumed,
    lockStores: () => lockStores(platform, root, held),
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}

/** The `member` folders of a data directory, relative to it. */
export async function storeFolders(platform: Platform, root: string): Promise<readonly string[]> {
  const owners = [".", ...(await platform.files.readdir(root)).filter((name) => !name.startsWith("before-"))];
  return owners
    .map((name) => memberDataDir(join(root, name)).root)
    .filter((path) => platform.files.existsSync(path))
    .map((path) => relative(root, path));
}

async function lockStores(platform: Platform, root: string, held: AsyncDisposableStack): Promise<void> {
  // `triarch down` would also remove a server's pods.
  const stop = platform.files.existsSync(hostPaths(root).spec)
    ? "`systemctl stop triarch-server` or Ctrl-C"
    : "`triarch down`";
  const running = new OperationError("alreadyRunning", `the cluster in ${root} is running`, {
    remedy: `stop it with ${stop} first; nothing was changed`,
  });
  const supervisor = new SupervisorClient(clusterPaths(root), { platform });
  if ((await supervisor.hasLeftOvers()) || (await supervisor.status()) !== undefined) throw running;
  for (const folder of await storeFolders(platform, root)) {
    const { database } = memberDataDir(join(root, folder, ".."));
    if (platform.files.existsSync(database)) held.use(await lock(platform, database, running));
  }
}

function lock(platform: Platform, directory: string, whenHeld: OperationError): Promise<AsyncDisposable> {
  return lockLevelDirectory(directory, { platform }).catch((error: unknown) => {
    throw error instanceof LevelStoreError && error.failure.code === "locked" ? whenHeld : error;
  });
}
