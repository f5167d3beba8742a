// Builds Debian root file systems with mmdebstrap, and caches them outside the repository.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "./run.ts";

export const cacheFolder = process.env["TRIARCH_GUEST_CACHE"] ?? "/var/cache/triarch-guest";

export interface RootRequest {
  readonly suite: "bookworm" | "trixie";
  /** Installed beside apt and the essential packages, without recommended ones. */
  readonly packages: readonly string[];
}

/** Returns the folder of a root that must not be changed. The first call downloads it from Debian's mirror. */
export async function debianRoot({ suite, packages }: RootRequest): Promise<string> {
  const key = createHash("sha256").update(packages.join()).digest("hex").slice(0, 8);
  const folder = join(cacheFolder, `${suite}-${key}`);
  if (existsSync(folder)) return folder;
  const partial = `${folder}.partial`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(cacheFolder, { recursive: true });
  // A mount namespace of its own leaves nothing mounted if the build is interrupted.
  await run("unshare", [
    "--mount",
    "mmdebstrap",
    "--mode=root",
    "--variant=apt",
    "--dpkgopt=force-unsafe-io",
    '--aptopt=Acquire::Check-Valid-Until "false"',
    ...(packages.length > 0 ? [`--include=${packages.join()}`] : []),
    suite,
    partial,
    process.env["TRIARCH_DEBIAN_MIRROR"] ?? "http://deb.debian.org/debian",
  ]);
  renameSync(partial, folder);
  return folder;
}
