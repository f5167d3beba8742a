import { requireDataDirectory, topologyOf } from "@triarch/host-files";
import { printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { importImage } from "@triarch/host";

export async function imageImportCommand(
  platform: Platform,
  file: string,
  { dataDir }: { readonly dataDir: string },
): Promise<number> {
  const directory = await requireDataDirectory(dataDir, ["local", "server", "agent"], { platform });
  for (const runtime of await importImage(topologyOf(directory), file, { platform }))
    platform.console.log(printable(`Imported into ${runtime}.`));
  return 0;
}
