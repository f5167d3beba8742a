import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { Level } from "level";
import { levelStoreError } from "./errors.ts";

/**
 * Takes the lock that a running database holds on `directory`, without reading or changing its data. Node has no
 * `fcntl`, so an empty database whose LOCK file is a link takes it. The kernel releases it when the process exits, and
 * also when this process closes the LOCK file: do not open that file while holding the lock.
 *
 * @throws LevelStoreError "locked" if another process holds it
 */
export async function lockLevelDirectory(directory: string): Promise<AsyncDisposable> {
  const holder = await mkdtemp(join(tmpdir(), "triarch-lock-"));
  try {
    await symlink(resolve(directory, "LOCK"), join(holder, "LOCK"));
    const database = new Level(holder);
    await database.open();
    return { [Symbol.asyncDispose]: () => database.close() };
  } catch (error) {
    throw levelStoreError(error, directory);
  } finally {
    await rm(holder, { recursive: true, force: true });
  }
}
