import { existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { runAsUser } from "../install/install-package.ts";
import { top } from "../support/cluster.ts";

/** Makes `folder` an installed checkout of a commit of this repository, unless it exists. */
export async function installRelease(commit: string, folder: string): Promise<void> {
  if (existsSync(folder)) return;
  const partial = `${folder}.partial`;
  await rm(partial, { recursive: true, force: true });
  await runAsUser(top, "git", "clone", "--quiet", "--no-checkout", top, partial);
  await runAsUser(partial, "git", "checkout", "--quiet", commit);
  await runAsUser(partial, "npm", "ci", "--prefer-offline", "--no-audit", "--ignore-scripts");
  await rename(partial, folder);
}
