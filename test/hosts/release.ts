import { existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { runAsUser } from "../install/install-package.ts";
import { top } from "../support/cluster.ts";

/** An installed checkout of a commit of this repository. With TRIARCH_RELEASES, it is kept in that folder. */
export async function checkOutRelease(commit: string): Promise<string> {
  const kept = process.env["TRIARCH_RELEASES"];
  const folder = kept === undefined ? join(tmpdir(), `triarch-${commit}-${process.pid}`) : join(kept, commit);
  if (kept === undefined) t.teardown(() => rm(folder, { recursive: true, force: true }));
  if (existsSync(folder)) return folder;
  const partial = `${folder}.partial`;
  await rm(partial, { recursive: true, force: true });
  await runAsUser(top, "git", "clone", "--quiet", "--no-checkout", top, partial);
  await runAsUser(partial, "git", "checkout", "--quiet", commit);
  await runAsUser(partial, "npm", "ci", "--prefer-offline", "--no-audit", "--ignore-scripts");
  await rename(partial, folder);
  return folder;
}
