import { join, resolve } from "node:path";
import type { WithPlatform } from "@triarch/platform";
import { levelStoreError } from "./errors.ts";

/**
 * Takes the lock that a running database holds on `directory`, without reading or changing its data. Node has no
 * `fcntl`, so an empty database whose LOCK file is a link takes it. The kernel releases it when the process exits, and
 * also when this process closes the LOCK file: do not open that file while holding the lock.
 *
 * @throws LevelStoreError "locked" if another process holds it
 */
export async function lockLevelDirectory(directory: string, { platform }: WithPlatform): Promise<AsyncDisposable> {
  const holder = await platform.files.mkdtemp(join(platform.os.tmpdir(), "triarch-lock-"));
  try {
    await platform.files.symlink(resolve(directory, "LOCK"), join(holder, "LOCK"));
    const database = await platform.databases.open(holder);
    return { [Symbol.asyncDispose]: () => database.close() };
  } catch (error) {
    throw levelStoreError(error, directory);
  } finally {
    await platform.files.rm(holder, { recursive: true, force: true });
  }
}
