import { requireDataDirectory, topologyOf } from "@triarch/host-files";
import { printable } from "@triarch/operation";
import { importImage } from "@triarch/provision";

export async function imageImportCommand(file: string, { dataDir }: { readonly dataDir: string }): Promise<number> {
  const directory = await requireDataDirectory(dataDir, ["local", "server", "agent"]);
  for (const runtime of await importImage(topologyOf(directory), file))
    console.log(printable(`Imported into ${runtime}.`));
  return 0;
}
