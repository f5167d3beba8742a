import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { installRelease } from "./release-checkout.ts";

/** An installed checkout of a commit of this repository. With TRIARCH_RELEASES, it is kept in that folder. */
export async function checkOutRelease(commit: string): Promise<string> {
  const kept = process.env["TRIARCH_RELEASES"];
  const folder = kept === undefined ? join(tmpdir(), `triarch-${commit}-${process.pid}`) : join(kept, commit);
  if (kept === undefined) t.teardown(() => rm(folder, { recursive: true, force: true }));
  await installRelease(commit, folder);
  return folder;
}
