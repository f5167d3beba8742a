// `triarch support-bundle`.
import { writeSupportBundle } from "@triarch/admin";
import { printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

export async function supportBundleCommand(
  platform: Platform,
  given: string | undefined,
  { dataDir }: { readonly dataDir: string },
  signal: AbortSignal,
): Promise<number> {
  const file =
    given ?? `triarch-support-${new Date(platform.clock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, "")}.tar.gz`;
  const { files, errors } = await writeSupportBundle({ dataDir, file, signal }, { platform });
  for (const error of errors) platform.console.error(`warning: left out ${printable(error)}`);
  platform.console.log(`Wrote ${files.length} files to ${file}.`);
  platform.console.log("Credentials are removed, but names and addresses are not. Read it before you share it.");
  return 0;
}
