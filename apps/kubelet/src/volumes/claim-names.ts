// Records which claim each local-path volume of this node belongs to, so that `triarch down` can name them without the API.
import { join } from "node:path";
import { claimNamesFile, claimNamesText, type PersistentVolume } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";

/** @returns a function that writes the file if its content has changed */
export function claimNamesWriter(
  { files }: Platform,
  dataDir: string,
): (volumes: readonly PersistentVolume[]) => Promise<void> {
  const path = join(dataDir, claimNamesFile);
  // A node that has had no volume gets no file.
  let written = claimNamesText([]);
  return async (volumes) => {
    const text = claimNamesText(volumes);
    if (text === written) return;
    await files.mkdir(dataDir, { recursive: true });
    await files.writeFile(`${path}.tmp`, text, { mode: 0o600, flush: true });
    await files.rename(`${path}.tmp`, path);
    written = text;
  };
}
