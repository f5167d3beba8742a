// Third-party programs for tests and benchmarks, installed from conda-forge into the user's cache.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { testCache } from "./cache.ts";

const installTimeoutMs = 600_000;

/**
 * Installs a package, such as `kubernetes-server=1.34`, unless it is cached.
 * @returns its bin folder, or undefined if micromamba is not on PATH (the caller skips its test and says so)
 * @throws Error with micromamba's output if the installation fails
 */
export async function condaPrograms(spec: string): Promise<string | undefined> {
  const cache = testCache();
  const link = join(cache, spec.replace(/[^\w.-]+/g, "-"));
  if (existsSync(link)) return join(link, "bin");
  await mkdir(cache, { recursive: true });
  // An environment cannot be renamed, so a link publishes it once it is complete.
  const attempt = await mkdtemp(`${link}.`);
  const prefix = join(attempt, "env");
  try {
    const args = ["create", "--yes", "--prefix", prefix, "--channel", "conda-forge", spec];
    await promisify(execFile)("micromamba", args, { timeout: installTimeoutMs });
    await symlink(prefix, link);
  } catch (error) {
    await rm(attempt, { recursive: true, force: true });
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return undefined;
    if (code !== "EEXIST") throw error;
  }
  return join(link, "bin");
}
