// Exclusive access to a data directory for restore, recover and repair.
import { existsSync } from "node:fs";
import { mkdir, readdir, rm, rmdir } from "node:fs/promises";
import { join, relative, resolve } from "node:path";
import { finishReplacement, replacementPaths } from "@triarch/backup";
import { memberDataDir } from "@triarch/etcd-server";
import { clusterPaths, hostPaths } from "@triarch/host-files";
import { OperationError } from "@triarch/operation";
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
export async function openWorkspace(dataDir: string): Promise<Workspace> {
  const root = resolve(dataDir);
  const { work, staged, scratch, journal } = replacementPaths(root);
  await using cleanup = new AsyncDisposableStack();
  // A directory created here is removed again only if it stays empty.
  if (!existsSync(root)) cleanup.defer(() => rmdir(root).catch(() => undefined));
  await mkdir(work, { recursive: true, mode: 0o700 });
  cleanup.use(
    await lock(work, new OperationError("alreadyRunning", `another restore, recover or repair is running in ${root}`)),
  );
  cleanup.defer(async () => {
    if (!existsSync(journal)) await rm(work, { recursive: true, force: true });
  });
  const resumed = await finishReplacement(root);
  for (const folder of [staged, scratch]) {
    await rm(folder, { recursive: true, force: true });
    await mkdir(folder, { mode: 0o700 });
  }
  const held = cleanup.move();
  return {
    root,
    staged,
    scratch,
    resumed,
    lockStores: () => lockStores(root, held),
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}

/** The `member` folders of a data directory, relative to it. */
export async function storeFolders(root: string): Promise<readonly string[]> {
  const owners = [".", ...(await readdir(root)).filter((name) => !name.startsWith("before-"))];
  return owners
    .map((name) => memberDataDir(join(root, name)).root)
    .filter((path) => existsSync(path))
    .map((path) => relative(root, path));
}

async function lockStores(root: string, held: AsyncDisposableStack): Promise<void> {
  // `triarch down` would also remove a server's pods.
  const stop = existsSync(hostPaths(root).spec) ? "`systemctl stop triarch-server` or Ctrl-C" : "`triarch down`";
  const running = new OperationError("alreadyRunning", `the cluster in ${root} is running`, {
    remedy: `stop it with ${stop} first; nothing was changed`,
  });
  const supervisor = new SupervisorClient(clusterPaths(root));
  if ((await supervisor.hasLeftOvers()) || (await supervisor.status()) !== undefined) throw running;
  for (const folder of await storeFolders(root)) {
    const { database } = memberDataDir(join(root, folder, ".."));
    if (existsSync(database)) held.use(await lock(database, running));
  }
}

function lock(directory: string, whenHeld: OperationError): Promise<AsyncDisposable> {
  return lockLevelDirectory(directory).catch((error: unknown) => {
    throw error instanceof LevelStoreError && error.failure.code === "locked" ? whenHeld : error;
  });
}
