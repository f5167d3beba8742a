// `triarch support-bundle`.
import { writeSupportBundle } from "@triarch/admin";
import { printable } from "@triarch/operation";

export async function supportBundleCommand(
  given: string | undefined,
  { dataDir }: { readonly dataDir: string },
  signal: AbortSignal,
): Promise<number> {
  const file = given ?? `triarch-support-${new Date().toISOString().replace(/[-:]|\.\d+/g, "")}.tar.gz`;
  const { files, errors } = await writeSupportBundle({ dataDir, file, signal });
  for (const error of errors) console.error(`warning: left out ${printable(error)}`);
  console.log(`Wrote ${files.length} files to ${file}.`);
  console.log("Credentials are removed, but names and addresses are not. Read it before you share it.");
  return 0;
}
